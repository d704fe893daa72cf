---
minor_changes:
  - >-
    jobs - ``warren ls``, the dashboard and ``status.last_run`` show that the last run of a job failed.
    ``warren ls`` shows a job without a live run as ``idle``, and ``warren job list`` includes jobs that have never run.
  - >-
    metrics - add ``warren_service_tasks_desired``, ``warren_job_last_run_failed``,
    ``warren_task_last_oom_timestamp_seconds`` and ``warren_certificate_warning_timestamp_seconds``, and the
    alerts ``WarrenManagerDown`` and ``WarrenJobFailed``.
  - >-
    warren_node - a drain stops tasks that a local volume, a constraint or a host port keeps on the node, unless
    an explicit ``min_healthy`` forbids it. The result ``pinned`` and ``warren node drain --dry-run`` name them.
bugfixes:
  - "jobs - with ``on_lost: fail``, a forced drain, ``warren task stop`` or a reboot fails the run instead of starting it again."
  - jobs - a scheduled run that finds no node fails at ``starting_deadline`` or when the next run is due.
  - jobs - a step that is larger than its field, such as ``*/90``, is refused. Stored schedules keep working.
  - jobs - schedules, rollouts and stopping tasks continue after the leader's clock was ahead for a while.
  - certificates - no certificate is ordered by HTTP challenge while the cluster has no edge node.
  - >-
    metrics - alerts fire for a main process that runs out of memory, a task that exits at once, and a global
    service that lacks tasks. ``WarrenCertificateExpires`` depends on the lifetime of the certificate.
