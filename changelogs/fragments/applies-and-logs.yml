---
minor_changes:
  - >-
    warren_apply, warren apply, drift.yml - keys that an owner has deleted from its manifests, such as ``routes`` or
    ``ports``, are reported while they are still set. ``prune_keys`` resets them, and ``forget_keys`` keeps them.
  - >-
    A service's manifest in a declaration can have ``update_override``, which chooses the strategy of one rollout.
  - >-
    warren logs - ``--follow`` continues over rollouts, scaling and restarts of nodes, and ends with the service or the
    run. Lines have their task's revision.
bugfixes:
  - >-
    A call that is retried, because it is slow or the leader has changed, returns the result of its first attempt. An
    apply that took more than a second reported ``unchanged`` for what it had created.
  - >-
    canary-service.yml, blue-green-service.yml, ``deploy_update`` and the AWX canary workflow keep the service's stored
    ``update``, including its migration job, and choose the strategy for their own rollout only. If an earlier run has
    replaced a service's ``update``, apply the service's manifest again.
  - >-
    One apply can move or swap published ports, routes, aliases and volumes between services in any order, and can
    rename a service that publishes a port.
  - >-
    warren logs shows both the old and the new task of a slot during a canary, and warren job logs shows replaced tasks.
