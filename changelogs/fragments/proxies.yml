---
breaking_changes:
  - Proxies and the ingress refuse ``CONNECT`` on HTTP ports, and ignore upgrades to HTTP/2 or TLS. A service with
    ``mtls=strict``, or with a route that has access rules or a path, accepts no upgrade other than WebSocket.
    Use a ``tcp`` port or TLS passthrough for other tunnels.
  - An application gets proxied connections from the first address of ``task_network``, such as ``10.88.0.0``, instead of
    its own address. So does a host-network task from the ingress on its node. Rules such as Apache's ``Require local``
    no longer admit these callers.
  - Each open HTTP/2 or gRPC call counts toward the called task's ``proxy.max_connections``.
  - A Compose service with a proxy and no ports is refused if another service depends on it, because nothing could
    connect to it.
minor_changes:
  - Imports have ``stack`` and ``aliases``. An import takes them over when the local service of the same name is
    removed, so short names keep working after a move to another cluster.
  - Callers with a proxy reach each slot of a stateful service that has ``mtls=strict``.
  - A route to an ``http2`` or ``grpc`` port uses HTTP/2 by default.
  - A proxy that reaches ``max_connections`` says so in its task's status and in ``warren_proxy_overflows_total``. It has
    1,000 more connections for the task's own calls.
  - A change warns if ``requests_per_second`` or a pinned header does not see the requests of proxies or peers.
bugfixes:
  - A gRPC stream that is read slowly no longer blocks other calls, in the service mesh or in the ingress.
  - Connections to a lost task are reset within seconds through proxies, the ingress and links, and even if the client
    is only waiting. Idle connections to a task whose agent has died are kept.
  - A proxy no longer drops a complete request whose client has closed its connection, or a ``tcp`` connection that is
    half-closed before it has any data.
  - A connection to a task whose application does not listen is retried on another task, and is counted.
  - A request no longer fails because a proxy sent it on an idle connection that the application was closing.
  - With HAProxy 2.6, the ingress no longer keeps sending requests to a removed task on a connection that was busy when
    the task was removed.
  - A gRPC or HTTP/2 call no longer fails with 503 if it arrives just as the caller's proxy reloads.
  - The HAProxy workers of a task's proxy no longer crash when they exit after a reload.
  - Rolling back a caller's proxy no longer locks it out of services with ``mtls=strict``.
  - A peer can no longer block another peering by claiming the key of its border node.
  - A node with extra task networks and no services no longer reloads its load balancer rules at each check.
  - Connections are no longer refused for a moment when ``open_ports`` is turned off, as it is for a Compose service that
    gets a proxy, or when a port becomes part of a range.
  - With Python before 3.11.9, as on Debian 12, ``warren debug profile`` could freeze the daemon that it profiled.
security_fixes:
  - A client could use ``CONNECT`` to pass the access rules of a route, or to forge ``Warren-Caller``.
  - A peer could reach a border node and its networks if the node's nftables rules were flushed while its worker was
    stopped.
