---
bugfixes:
  - >-
    Restarting the worker of a busy host no longer replaces its tasks. If systemd took more than a second to report
    its state, the worker assumed that the host was shutting down.
