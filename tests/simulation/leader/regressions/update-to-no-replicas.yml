---
# The plan of an update that also scales to zero omitted the stops.
seed: 58
nodes: 4
steps:
  - do: apply
    service: {name: db, image: 'good:2'}
dry_runs:
  - do: apply
    service:
      name: db
      resources:
        reservations: {memory: 1GiB}
      replicas: 0
