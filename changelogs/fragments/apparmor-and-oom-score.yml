---
minor_changes:
  - >-
    warren_service, warren_apply, C(warren service create) - the option O(security.apparmor) selects the AppArmor
    profile of tasks. Profiles other than the default need C(warren_allow_apparmor_profiles) on the node.
  - >-
    Compose files and the Swarm import - C(apparmor:unconfined) and named profiles are no longer ignored. Tasks of such
    a service now run only on nodes with C(warren_allow_apparmor_profiles) or, if unconfined, C(warren_allow_privileged).
bugfixes:
  - >-
    On Debian 13 with AppArmor, the processes of a task can signal each other, which PostgreSQL needs. Replace tasks
    that started before the upgrade with C(warren restart).
  - >-
    With crun, a C(warren exec) or health command that exceeds the memory limit is killed instead of its task. This
    applies to tasks that are created after the upgrade.
