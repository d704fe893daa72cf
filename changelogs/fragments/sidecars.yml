---
minor_changes:
  - A sidecar with ``optional`` set, such as a metrics exporter, neither delays the start of its task nor takes it out
    of service when it fails. ``warren ps`` shows its failures.
bugfixes:
  - A job whose sidecar never becomes healthy no longer runs forever. Until the job's own container has started, each
    failure of a sidecar counts toward ``backoff_limit``.
  - A sidecar proxy that keeps rejecting its first configuration is restarted, and counts as a failure in a rollout or
    a job.
