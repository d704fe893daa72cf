---
major_changes:
  - >-
    Outage plans - ``warren plan outage``, the module ``warren_outage_plan``, REST and the dashboard show what the loss
    of a node or a zone would leave down, degraded or stranded, and what to do about it. The module asserts in CI that
    the cluster survives.
minor_changes:
  - >-
    With ``warren_cluster_survive_loss_of``, check mode warns about a change that makes the loss of a node or a zone
    worse, and each pushed image has copies in two zones.
bugfixes:
  - In a cluster that has just started, the successor of a stopped task no longer waits for other nodes to become ready.
