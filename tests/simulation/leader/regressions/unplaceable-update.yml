---
# A mistyped constraint stopped every task of a stop-first service.
seed: 31
nodes: 2
steps:
  - do: apply
    service:
      name: cache
      image: good:4
      resources:
        reservations: {cpus: 0.5}
      autoscale: {max: 4, cpu_percent: 50}
  - {do: load, name: cache, tasks: 8}
  - do: apply
    service:
      name: cache
      image: good:6
      update: {order: stop_first}
dry_runs:
  - do: apply
    service:
      name: cache
      placement:
        constraints: [node.labels.zone == nrth]
