---
minor_changes:
  - warren_node - ``wait_drained`` waits until a drained node has no tasks, also if the node is down.
bugfixes:
  - >-
    ``remove-node.yml`` and ``replace-node.yml`` remove a node that goes down during its drain, such as one whose host
    was shut down just before.
