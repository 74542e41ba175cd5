"""A Cassandra node's configuration files and command line.

Request timeouts, hints and read repair keep Cassandra's defaults. The settings here make a node
small and quick to start, keep it private, and let it detect failures sooner.
"""

import json
import os
import subprocess
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from clusterlab.core.errors import EngineUnavailable
from clusterlab.real.cassandra.installation import Installation
from clusterlab.real.members import ENVIRONMENT
from clusterlab.real.ports import HOST

KEYSTORE = "../keystore.p12"
"""The cluster's TLS key, relative to a node's directory. Nodes accept only peers that have it."""
NEVER_MS = 10**12

SMALL_NODE_SETTINGS = {
    "commitlog_segment_size": "8MiB",
    "commitlog_total_space": "64MiB",
    "memtable_heap_space": "32MiB",
    "memtable_offheap_space": "32MiB",
    "key_cache_size": "0MiB",
    "counter_cache_size": "0MiB",
    "networking_cache_size": "16MiB",
    "concurrent_reads": 4,
    "concurrent_writes": 4,
    "concurrent_counter_writes": 2,
    "concurrent_compactors": 1,
    "native_transport_max_threads": 16,
}
JVM = (
    "-Xms64m",
    "-Xmx320m",
    "-Xss512k",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",  # the optimizing compiler costs more CPU than a lab gets back
    "-XX:+ExitOnOutOfMemoryError",
    "-XX:-UsePerfData",  # these two would create files in /tmp
    "-XX:+DisableAttachMechanism",
    "-XX:+UnlockDiagnosticVMOptions",
    "-XX:+AllowArchivingWithJavaAgent",
)
OPENED_PACKAGES = (
    *(f"java.base/{package}" for package in (
        "java.io", "java.lang", "java.lang.module", "java.lang.ref", "java.lang.reflect",
        "java.math", "java.net", "java.nio", "java.util", "java.util.concurrent",
        "java.util.concurrent.atomic", "jdk.internal.loader", "jdk.internal.math",
        "jdk.internal.misc", "jdk.internal.module", "jdk.internal.ref", "jdk.internal.reflect",
        "jdk.internal.util.jar", "sun.nio.ch",
    )),
    "java.management.rmi/com.sun.jmx.remote.internal.rmi",
    "java.rmi/sun.rmi.registry",
    "java.rmi/sun.rmi.server",
    "jdk.management/com.sun.management.internal",
)  # fmt: skip
"""The JDK's internal packages that Cassandra uses."""
PROPERTIES = {
    "cassandra-foreground": "true",
    "cassandra.clock": "Launcher$SkewedClock",
    "cassandra.storagedir": "data",
    "cassandra.triggers_dir": "data",
    "logback.configurationFile": "logback.xml",
    "java.io.tmpdir": ".",
    "jna.tmpdir": ".",
    "java.net.preferIPv4Stack": "true",
    # The launcher creates the superuser, and then lets clients connect.
    "cassandra.start_native_transport": "false",
    "cassandra.superuser_setup_delay_ms": NEVER_MS,
    # The tokens are fixed, so there is no need to wait for the ring to settle.
    "cassandra.allow_unsafe_join": "true",
    "cassandra.ring_delay_ms": 1000,
    "cassandra.skip_wait_for_gossip_to_settle": 0,
    "cassandra.schema_pull_interval_ms": 2000,  # a new node's first attempt can be too early
    "cassandra.shutdown_announce_in_ms": 0,
    # With phi_convict_threshold, this marks a node down after 4 to 6 s.
    "cassandra.fd_initial_value_ms": 500,
}
LOGGING = """\
<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%date %level %logger{0}: %msg%n</pattern></encoder>
  </appender>
  <root level="INFO"><appender-ref ref="out"/></root>
</configuration>
"""


def token(index: int, size: int) -> int:
    """Return the position of a node on the ring. The nodes are evenly spaced.

    >>> token(0, 2) == -(2**63), token(1, 2)
    (True, 0)
    """
    return index * 2**64 // size - 2**63


def configuration(
    *, position: int, storage_port: int, client_port: int, seeds: Iterable[str], password: str
) -> dict[str, Any]:
    """Return the contents of a node's cassandra.yaml."""
    return {
        "cluster_name": "clusterlab",
        "partitioner": "org.apache.cassandra.dht.Murmur3Partitioner",
        "num_tokens": 1,
        "initial_token": str(position),
        "auto_bootstrap": False,
        "listen_address": HOST,
        "rpc_address": HOST,
        "storage_port": storage_port,
        "native_transport_port": client_port,
        "seed_provider": [
            {
                "class_name": "org.apache.cassandra.locator.SimpleSeedProvider",
                "parameters": [{"seeds": ",".join(seeds)}],
            }
        ],
        # This snitch only reads a local file. Unlike SimpleSnitch, it prefers the local replica.
        "endpoint_snitch": "GossipingPropertyFileSnitch",
        "dynamic_snitch": False,
        "phi_convict_threshold": 5,
        "block_for_peers_timeout_in_secs": -1,
        "commitlog_sync": "periodic",
        "commitlog_sync_period": "10s",
        "authenticator": "PasswordAuthenticator",
        "auth_read_consistency_level": "LOCAL_ONE",  # so that logging in works during a partition
        "server_encryption_options": {
            "internode_encryption": "all",
            "optional": False,
            "require_client_auth": True,
            "store_type": "PKCS12",
            "keystore": KEYSTORE,
            "keystore_password": password,
            "truststore": KEYSTORE,
            "truststore_password": password,
        },
        "crypto_provider": [{"class_name": "org.apache.cassandra.security.JREProvider"}],
        **SMALL_NODE_SETTINGS,
    }


def write_files(folder: Path, settings: Mapping[str, Any], password: str) -> None:
    """Write a node's configuration files into its directory."""
    (folder / "data").mkdir(exist_ok=True)
    (folder / "cassandra.yaml").write_text(json.dumps(settings, indent=1))  # JSON is valid YAML
    (folder / "rack.properties").write_text("dc=dc1\nrack=rack1\n")
    (folder / "logback.xml").write_text(LOGGING)
    (folder / "password").write_text(password)


def command(
    files: Installation, folder: Path, address: str, size: int, options: Iterable[str]
) -> list[str | Path]:
    """Return the command that starts a node whose proxy is at `address`.

    No JMX port is given, so Cassandra doesn't start its JMX server.
    """
    jars = files.jars()
    [agent] = [jar for jar in jars if jar.name.startswith("jamm-")]
    properties = {
        **PROPERTIES,
        "cassandra.config": (folder / "cassandra.yaml").as_uri(),
        "cassandra-rackdc.properties": (folder / "rack.properties").as_uri(),
        "cassandra.system_auth.default_rf": size,
    }
    return [
        files.jdk / "bin" / "java",
        *JVM,
        *([f"-XX:SharedArchiveFile={files.archive}"] if files.archive.exists() else []),
        f"-javaagent:{agent}",
        *(f"--add-opens={package}=ALL-UNNAMED" for package in OPENED_PACKAGES),
        *(f"-D{name}={value}" for name, value in properties.items()),
        *options,
        "-cp",
        os.pathsep.join(map(str, [files.launcher, *jars])),
        "Launcher",
        address,
    ]


def create_keystore(files: Installation, root: Path, password: str) -> None:
    """Create the key that the nodes use to authenticate each other, in the cluster's directory."""
    options = "-genkeypair -keyalg EC -alias node -dname CN=clusterlab -startdate -2d -validity 999"
    result = subprocess.run(
        [
            files.jdk / "bin" / "keytool",
            *("-J-XX:TieredStopAtLevel=1", "-J-XX:-UsePerfData", *options.split()),
            *("-keystore", Path(KEYSTORE).name, "-storepass:env", "PASSWORD"),
        ],
        cwd=root,
        env={**ENVIRONMENT, "PASSWORD": password},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    if result.returncode != 0:
        output = (result.stdout + result.stderr).strip()
        raise EngineUnavailable(f"Java's keytool failed with {output!r}. Reinstall Cassandra.")
