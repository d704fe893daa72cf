---
minor_changes:
  - >-
    Load balancer - hosts with an old nft, such as 0.9.8, use the new rule layout ``linear``. The agent selects it
    automatically, and it distributes connections like the other layouts.
  - >-
    Nodes - ``warren node ls``, the dashboard and ``description.host_runtime`` show the age of each node's portable
    runtime. The metric ``warren_node_runtime_updated_timestamp_seconds`` and the alert ``WarrenRuntimeOld`` report a
    runtime that is older than 60 days.
