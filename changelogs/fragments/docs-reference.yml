---
minor_changes:
  - Documentation - there is a reference of the gRPC API and a FAQ. The ingress guide describes its circuit breaker and
    retries, and the benchmarks compare the mesh's throughput with that of the bare network.
