"""The nodes of a web service, which all speak one request interface.

A request is a `Query`, and its reply is `Done` or `Rejected`. `clusterlab.design` creates these
nodes and connects them.

| Module | Contents |
|---|---|
| `messages` | Requests and replies |
| `operations` | What a request can ask a database to do |
| `requester` | The client library: routing, timeouts and retries |
| `users` | An open-loop load generator with skewed keys |
| `app_server` | A stateless app server, and handlers written as straight-line code |
| `database` | A database server with a single copy of its data |
| `replicas` | Database servers that replicate asynchronously, synchronously or with Raft |
| `sizes` | Servers for which a large value takes longer |
| `rate_limiting` | Token buckets, fixed windows and sliding windows |
"""
