"""The manager daemon: serves the API, replicates the log, and sends assignments to workers.

The loops and handlers here move data between the store, the decision functions in `core/` and the
network.

- `rpc`: the gRPC server, with routing, authorization, forwarding and retries
- `gateway`: the REST API and the dashboard, which use the same router
- `api`: the handlers, in one module per resource
- `leader`: the control loops that run only on the leader
- `workers`: the leader's side of worker sessions
- `federation`: the leader's connections to peered clusters
"""
