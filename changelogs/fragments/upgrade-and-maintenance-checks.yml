---
bugfixes:
  - upgrade.yml - no longer fail after the first manager on a cluster that has services, and check managers and services
    also when ``--tags`` is given.
  - rename-node.yml - refuse a name that the constraints of a service do not allow, unless ``rename_moves_tasks`` is set.
  - maintain.yml, canary-service.yml, blue-green-service.yml - refuse a missing or invalid task file before anything is
    changed. An invalid ``maintain_tasks`` file left the node drained.
  - upgrade-os.yml - accept ``maintain_drain_deadline``, without which a node whose task has a local volume cannot be
    drained.
  - maintain.yml, upgrade-os.yml, rename-node.yml - wait until the node's agent has reconnected. After a quick reboot,
    the play went on to the next node while the previous one was only listed as ready.
