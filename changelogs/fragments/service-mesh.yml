---
major_changes:
  - >-
    Services can join a service mesh with ``proxy: true``. A sidecar proxy then gives their calls mutual TLS,
    authorization for each request, retries, timeouts, a circuit breaker and canary weights for each request.
    ``mtls: strict`` refuses plaintext connections, and ``traffic_policy`` tunes the rest.
minor_changes:
  - >-
    ``identity: true`` gives each task a short-lived SPIFFE certificate from a separate CA, which is renewed without a
    restart.
  - >-
    ``warren service traffic``, the metrics and the dashboard show which services call each other, with encryption,
    rates, errors and latency.
