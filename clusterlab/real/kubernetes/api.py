"""A client for the Kubernetes API server. Like `kubectl`, it uses JSON over HTTP.

This module uses only the standard library, because every node imports it in its own process.
Objects are plain dicts, exactly as the server returns them
(kubernetes.io/docs/reference/kubernetes-api).
"""

import json
import ssl
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any, TypeAlias
from urllib.parse import quote, urlencode

from clusterlab.real.ports import NO_ANSWER, HttpConnection

Object: TypeAlias = dict[str, Any]
"""A Kubernetes object, such as a pod, a node or a deployment."""
GROUPS = {
    "/api/v1": "configmaps events namespaces nodes pods services",
    "/apis/apps/v1": "daemonsets deployments replicasets statefulsets",
    "/apis/batch/v1": "jobs",
    "/apis/coordination.k8s.io/v1": "leases",
    "/apis/discovery.k8s.io/v1": "endpointslices",
    "/apis/policy/v1": "poddisruptionbudgets",
}
"""Each API group's path and resource types.

The types are in the plural form that `kubectl get` uses.
"""
GROUP_OF = {kind: group for group, kinds in GROUPS.items() for kind in kinds.split()}
WITHOUT_NAMESPACE = ("namespaces", "nodes")
JSON = "application/json"
MERGE = "application/strategic-merge-patch+json"
APPLY = "application/apply-patch+yaml"
"""The content type for creating or updating an object in one request. JSON is valid YAML."""
WATCH_S = 30
"""How long a watch lasts before the objects are listed again."""


class ApiError(RuntimeError):
    """An error response from the API server."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


class Api:
    """A thread-safe client that accesses an API server as one user.

    Args:
        port: The API server's port on the loopback interface.
        token: The user's bearer token.
        certificate: The path of the certificate that the server must present.
        limit_s: The response timeout in seconds.
    """

    def __init__(self, port: int, token: str, certificate: str, limit_s: float = 5.0) -> None:
        self.port, self.limit_s = port, limit_s
        self._token = token
        self._ssl_context = ssl.create_default_context(cafile=certificate)
        self._thread_local = threading.local()
        self._connections: set[HttpConnection] = set()
        self._closed = False

    # --- requests ---

    def ask(self, method: str, path: str, body: Any = None, form: str = JSON) -> Object:
        """Send a request.

        If the server rejects the request, raise ApiError. If no response arrives, raise one of the
        exceptions in NO_ANSWER.
        """
        payload = None if body is None else json.dumps(body)
        return _parse_response(*self.connect().ask(method, path, payload, self._headers(form)))

    def _headers(self, form: str) -> dict[str, str]:
        return {"Authorization": f"Bearer {self._token}", "Content-Type": form}

    def connect(self) -> HttpConnection:
        """Return this thread's open connection. Raise OSError if the server is unreachable."""
        if not hasattr(self._thread_local, "connection"):
            self._thread_local.connection = self._new_connection()
        connection: HttpConnection = self._thread_local.connection
        connection.open(self.limit_s)
        if self._closed:
            connection.close()
            raise ConnectionAbortedError("this client was closed")
        return connection

    def _new_connection(self) -> HttpConnection:
        connection = HttpConnection(self.port, self._ssl_context)
        self._connections.add(connection)
        return connection

    def close(self) -> None:
        """Permanently close the connections of all threads."""
        self._closed = True
        for connection in tuple(self._connections):
            connection.close()

    # --- objects ---

    def get(self, kind: str, name: str, namespace: str = "default") -> Object:
        """Return one object, as in `get("pods", "web-0")`."""
        return self.ask("GET", path_of(kind, name, namespace))

    def find(self, kind: str, name: str) -> Object | None:
        """Return one object, or None if it doesn't exist."""
        try:
            return self.get(kind, name)
        except ApiError as error:
            if error.status == 404:
                return None
            raise

    def list(
        self, kind: str, labels: str = "", fields: str = "", namespace: str | None = "default"
    ) -> list[Object]:
        """List objects, as in `list("pods", "app=web")`. Use namespace=None for all namespaces."""
        listing = self.ask("GET", _listing(kind, labels, fields, namespace))
        return list(listing["items"])

    def create(self, thing: Object) -> Object:
        """Create an object. Raise ApiError with status 409 if the name is already taken."""
        kind, _, namespace = address(thing)
        return self.ask("POST", path_of(kind, "", namespace), thing)

    def apply(self, thing: Object, manager: str = "clusterlab") -> Object:
        """Create an object, or update it if it already exists, like `kubectl apply`."""
        where = path_of(*address(thing))
        return self.ask("PATCH", f"{where}?fieldManager={manager}&force=true", thing, APPLY)

    def patch(
        self, kind: str, name: str, change: Object, namespace: str = "default", part: str = ""
    ) -> Object:
        """Update some fields, as in `patch("deployments", "web", {"spec": {"replicas": 5}})`."""
        return self.ask("PATCH", path_of(kind, name, namespace) + part, change, MERGE)

    def replace(self, thing: Object) -> Object:
        """Replace an object.

        If the object has changed since it was read, the request fails with status 409.
        """
        return self.ask("PUT", path_of(*address(thing)), thing)

    def delete(self, kind: str, name: str, namespace: str = "default", **options: Any) -> Object:
        """Delete an object. `options` are API delete options, such as `gracePeriodSeconds=0`."""
        return self.ask("DELETE", path_of(kind, name, namespace), options)

    def follow(
        self,
        kind: str,
        labels: str = "",
        fields: str = "",
        namespace: str | None = "default",
        going: Callable[[], bool] = lambda: True,
    ) -> Iterator[dict[str, Object]]:
        """Yield all objects of a kind, first immediately and then after each change.

        This is Kubernetes' list-and-watch pattern. The objects are keyed by name.

        The generator continues for as long as `going()` is true, and reconnects if necessary. If
        `namespace` is None, the keys have the form `namespace/name`.
        """
        listing = _listing(kind, labels, fields, namespace)
        while going():
            try:
                data = self.ask("GET", listing)
                known = {_name(item, namespace): item for item in data["items"]}
                yield dict(known)
                version = data["metadata"]["resourceVersion"]
                for change in self._watch(f"{listing}&watch=1&resourceVersion={version}"):
                    obj = change["object"]
                    if change["type"] == "ERROR":
                        break  # the server no longer has the history since that version
                    if change["type"] == "DELETED":
                        known.pop(_name(obj, namespace), None)
                    else:
                        known[_name(obj, namespace)] = obj
                    yield dict(known)
            except (ApiError, ValueError, *NO_ANSWER):
                time.sleep(0.2)

    def _watch(self, path: str) -> Iterator[Object]:
        connection = self._new_connection()
        try:
            connection.open(self.limit_s)
            url = f"{path}&timeoutSeconds={WATCH_S}"
            answer = connection.send("GET", url, headers=self._headers(JSON))
            if answer.status >= 400:
                _parse_response(answer.status, answer.read().decode(errors="replace"))
            connection.connection.sock.settimeout(2 * WATCH_S)
            while not self._closed and (text := answer.readline()):
                yield json.loads(text)
        finally:
            connection.close()
            self._connections.discard(connection)


def path_of(kind: str, name: str = "", namespace: str | None = "default") -> str:
    """Return the API path of an object. If no name is given, return the path of the collection.

    >>> path_of("pods", "web-0")
    '/api/v1/namespaces/default/pods/web-0'
    """
    if kind not in GROUP_OF:
        raise ValueError(f"There is no kind {kind!r}. Choose from {', '.join(sorted(GROUP_OF))}.")
    inside = "" if kind in WITHOUT_NAMESPACE or namespace is None else f"/namespaces/{namespace}"
    return f"{GROUP_OF[kind]}{inside}/{kind}" + (f"/{quote(name, safe='')}" if name else "")


def address(obj: Mapping[str, Any]) -> tuple[str, str, str]:
    """Return an object's kind, name and namespace, such as `("pods", "web-0", "default")`."""
    about = obj["metadata"]
    kind = f"{obj['kind'].lower()}s"
    return kind, about.get("name", ""), about.get("namespace", "default")


def is_ready(obj: Mapping[str, Any]) -> bool:
    """Return whether a node or pod has the Ready condition."""
    data = obj.get("status", {}).get("conditions") or ()
    return any(condition["type"] == "Ready" and condition["status"] == "True" for condition in data)


def _listing(kind: str, labels: str, fields: str, namespace: str | None) -> str:
    selectors = {"labelSelector": labels, "fieldSelector": fields}
    return f"{path_of(kind, '', namespace)}?{urlencode(selectors)}"


def _name(obj: Object, namespace: str | None) -> str:
    about = obj["metadata"]
    return f"{about['namespace']}/{about['name']}" if namespace is None else str(about["name"])


def _parse_response(status: int, text: str) -> Object:
    try:
        data = json.loads(text or "{}")
    except ValueError:
        data = {"message": text}
    if status >= 400:
        raise ApiError(status, str(data.get("message", data)))
    return dict(data)
