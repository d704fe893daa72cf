---
bugfixes:
  - >-
    The reason for a failed rollout or wait includes the exit code of a task that has crashed and is starting again. It
    named only the health check of the new attempt.
