---
bugfixes:
  - >-
    A stopping task and its successor no longer both count against a node's room. On a full node, that could
    fail a volume move after its task had stopped.
