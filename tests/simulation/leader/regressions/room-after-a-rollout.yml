---
# A pending task got the room that was kept for a rollback, but the plan had called it blocked.
seed: 1673
nodes: 3
steps:
  - do: apply
    service:
      name: db
      image: good:2
      replicas: 3
      resources:
        reservations: {memory: 2GiB}
      mounts:
        - {source: shared, target: /data, read_only: true}
      update: {order: stop_first}
dry_runs:
  - do: apply
    service:
      name: db
      resources:
        reservations: {memory: 512MiB}
