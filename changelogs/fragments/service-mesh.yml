---
major_changes:
  - >-
    Services can join a service mesh with ``proxy: true``. A sidecar proxy then gives their calls mutual TLS,
    authorization for each request, retries, timeouts, a circuit breaker and canary weights for each request.
    ``mtls: strict`` refuses plaintext connections, and ``traffic_policy`` tunes the rest.
minor_changes:
  - >-
    ``identity: true`` gives each task a short-lived SPIFFE certificate from a separate CA, which is renewed without a
    restart. ``warren identity`` and ``rotate-ca.yml`` show and replace that CA.
  - >-
    ``warren service traffic``, ``warren_traffic_info``, the metrics and the dashboard show which services call each
    other, with encryption, rates, errors and latency.
  - >-
    ``site.yml`` installs HAProxy on every node for these proxies, unless ``warren_node_proxies`` is false.
