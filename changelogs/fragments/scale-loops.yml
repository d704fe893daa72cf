---
minor_changes:
  - The leader reconciles only the services that a change affects, in turns by priority, and pauses for heartbeats while
    it does. A large deployment no longer blocks the leader.
  - Managers retain routine task events, task problems, node events and all other events separately, and retain more of
    them in large clusters.
  - Tasks of the same revision share their settings in memory, which makes managers smaller.
bugfixes:
  - Services with many replicas and a large ``env`` now get their tasks. Log entries are limited by size, and no longer
    only by the number of commands.
  - A change that is too large for the log is rejected with its size and the limit, also in check mode.
  - A pending task that is stopped during a very large change can no longer stay pending forever.
  - Lowering the task history now also removes old tasks of services that have not changed.
