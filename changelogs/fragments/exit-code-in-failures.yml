---
bugfixes:
  - The reason for a failed rollout includes the task's exit code even if the task is already restarting.
