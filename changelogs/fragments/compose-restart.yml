---
bugfixes:
  - Compose files - ``restart`` is no longer dropped beside a ``deploy.restart_policy`` that sets no other condition.
