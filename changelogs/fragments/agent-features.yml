---
minor_changes:
  - >-
    Nodes report the task features that their agent supports. A task that needs a newer agent is placed only on upgraded
    nodes, and names the feature while it is pending.
