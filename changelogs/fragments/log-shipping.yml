---
minor_changes:
  - >-
    Each task's log directory has a ``metadata.json`` with its service, task, node and labels, for log shippers.
    ``examples/log-shipping/`` has a playbook that ships the logs with rsyslog.
