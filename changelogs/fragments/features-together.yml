---
minor_changes:
  - A task that stops before its replacement starts keeps its room, and is replaced on the same node if it fits there.
  - A rollout fails at once if it waits for itself through hooks and ``depends_on``. A hook whose run has no node fails
    at ``progress_deadline``.
  - A volume move refuses a node on which the volumes of other slots leave no place for its own slot.
bugfixes:
  - With ``order=stop_first``, a revision that no node can run no longer stops any task. Nor does a constraint that no
    node of a global service meets. The rollout fails at ``progress_deadline`` instead of completing.
  - A rollout is no longer complete before a task of its revision has been ready.
  - Pending tasks no longer take the room of a task during its update, restart, move or backup, or after its node's
    drain.
  - Restarts, drains and every batch of a rollout pull the replacement's images before they stop a task first.
  - While a rollout waits for ``depends_on``, a lost task is replaced with the old revision, also if it is paused.
  - A rollout with a ``before`` job no longer skips the pull of its image.
  - The autoscaler no longer counts both sets of a rollout as CPU load, scales up when overloaded tasks fail their
    checks, scales down although a low slot has no room, and respects ``slot_order``.
  - A blue/green rollout can be promoted after the autoscaler has filled the cluster.
  - A drain that moves volumes stops a member that no node can take, and keeps the volumes of slots apart.
  - With ``max_per_node`` or a host port, a new slot no longer takes the node that has the volume of a failed slot.
  - A service that fails on every node no longer blocks a drain.
  - A ``before`` job that the service also depends on no longer runs twice for one rollout.
  - Stateful members with a failing sidecar are updated in batches instead of all at once.
  - Rebalancing no longer moves a task to a node that does not allow its privileges or lacks its devices.
  - Plans list every task that stops or starts, and account for the pending tasks of other services.
  - A plan shows where a preempting task starts, instead of saying that it stays pending.
  - A dry run of several services no longer plans each of them into the same free room, and uses the room
    that a pruned or scaled-down service gives up.
  - A drain or a restart shows the error if a replacement's node cannot pull its image.
  - A healthy node keeps its tasks if its new session times out while many other nodes are connecting.
  - After ``reset.yml``, an upgrade of the packages ``haproxy`` and ``unbound`` no longer starts their units.
