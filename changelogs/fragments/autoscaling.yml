---
minor_changes:
  - >-
    Autoscaling - ``autoscale`` adjusts the replicas of a service between ``min`` and ``max``, by CPU, memory, requests
    at the ingress or a Prometheus query. Each step is an event with its reason, and an unchanged playbook stays ``ok``.
