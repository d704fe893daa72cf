---
bugfixes:
  - >-
    services - on Debian 12, a task with a memory limit cannot exceed it by swapping after ``systemctl daemon-reload``.
    This applies to tasks that start after the upgrade.
