---
minor_changes:
  - >-
    networking - You can enlarge the task network of a running cluster with ``warren_cluster_extra_task_networks``,
    the ``extra_task_networks`` option of ``warren_cluster``, or ``warren cluster update --extra-task-networks``.
    Tasks keep running.
  - >-
    networking - ``warren cluster info`` shows how full the mesh, task and virtual IP networks are. From 80%, it warns,
    as do ``warren_cluster``, ``site.yml`` and the new alert ``WarrenNetworkFilling``. ``site.yml`` stops before it
    changes anything if the new hosts do not fit.
bugfixes:
  - >-
    nodes - The time that a manager needs to admit a node no longer grows with the size of the cluster, and hosts
    that join at the same time are no longer rejected with an address conflict.
