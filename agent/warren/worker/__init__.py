"""The worker daemon, which reconciles a host with its assignment and reports the host's status.

- `session`: the session with the leader, and the stored assignment
- `network`: the node's mesh, task network, load balancing, DNS and ingress
- `metrics`: resource usage and metrics
- `tasks`: tasks, with their images, files, volumes, proxies and health checks
- `logs`: the log files of tasks
"""
