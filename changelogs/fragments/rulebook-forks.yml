---
bugfixes:
  - >-
    An action of ``ansible-rulebook`` is no longer aborted if it starts while ``warren.core.events`` polls the cluster.
