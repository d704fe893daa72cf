---
bugfixes:
  - A job whose sidecar never becomes healthy no longer runs forever. Until the job's own container has started, each
    failure of a sidecar counts toward ``backoff_limit``.
  - A sidecar proxy that keeps rejecting its first configuration is restarted, and counts as a failure in a rollout or
    a job.
