---
minor_changes:
  - "``warren rollout promote --weight N`` raises or lowers the share of a running canary, and holds it there until the
    next promotion. ``warren_rollout`` has the option ``weight``, ``promote.yml`` the variable ``promote_weight``, and
    the dashboard a button."
bugfixes:
  - A dry run no longer calls a task blocked that gets its room as soon as the rollout ends.
  - A rollout of a global service no longer ends while nodes still send to an old task that a drained node has just
    released.
  - A number that is too large for a request, such as ``--step 99999999999``, gets a message instead of a traceback.
  - During a canary or blue/green rollout in a full cluster, a task that is being replaced no longer stops before its
    successor has room, which another task could then take.
