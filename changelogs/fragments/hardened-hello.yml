---
minor_changes:
  - >-
    The example in ``examples/hardened-hello`` serves a hardened Rust service from a host behind NAT, through a public
    ingress node, and has a pipeline that rolls back bad versions. ``make example`` runs it on local hosts, and
    ``make example-bench`` measures it.
