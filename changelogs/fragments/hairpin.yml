---
bugfixes:
  - A task's connection to its own service no longer hangs if the task leaves the load balancer at that moment.
