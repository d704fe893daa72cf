---
minor_changes:
  - services - ``hostname_aliases`` lists further names that each task resolves to its own address.
  - services - a tmpfs can be mounted at ``/dev/shm``, and sets its size.
  - services - ``health.start_period`` can be up to ``3650d``.
  - >-
    Compose - ``x-warren`` can make a service a job. ``up`` runs the job if another service depends on it with
    ``service_completed_successfully``.
  - >-
    warren compose up - by default it waits 5 minutes longer than Docker would take to report the slowest health check
    unhealthy.
breaking_changes:
  - >-
    Compose - the first ``up`` with this release replaces the tasks of every service once, because each gets
    ``hostname_aliases`` and, if it has a health check, another ``start_period``. Volumes are kept, and ``--dry-run``
    shows the change. Upgrade the cluster first, as it refuses the new field while a manager of an older release is a
    member. A later change of ``container_name`` or of a network alias also replaces the tasks, as in Docker.
bugfixes:
  - >-
    Compose - a task resolves its service's name, its aliases and its whole ``hostname`` to its own address instead of
    the virtual address, so it can listen on them and use them in its health check. The name in the cluster, such as
    ``shop-web``, still leads to all replicas.
  - >-
    Compose - a task is not restarted before its health check has succeeded once. An update whose check never succeeds
    is rolled back at ``update.progress_deadline``, which is 10 minutes or as long as the check needs.
  - Compose - ``up`` accepts global services.
  - Compose - a service keeps its short name if its name with the project's is longer than 63 characters.
  - >-
    Compose - a tmpfs at ``/dev/shm`` overrides ``shm_size``, keeps its ``mode``, and without a size holds up to half of
    the node's memory, as in Docker. A volume of type tmpfs keeps the ``size`` of its ``driver_opts``.
