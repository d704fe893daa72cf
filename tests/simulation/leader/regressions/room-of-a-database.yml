---
# A pending task took the room of a task with a volume during its update.
seed: 46
nodes: 2
steps:
  - do: apply
    service:
      name: web
      image: good:1
      resources:
        reservations: {memory: 1GiB}
  - do: apply
    service:
      name: db
      image: good:2
      replicas: 4
      resources:
        reservations: {memory: 1GiB}
  - do: apply
    service:
      name: api
      image: good:3
      resources:
        reservations: {memory: 2GiB}
      mounts:
        - {source: api-one, target: /data}
  - do: apply
    service:
      name: cache
      image: good:4
      replicas: 3
      resources:
        reservations: {memory: 512MiB}
  - after: 15
    do: apply
    service: {name: api, image: 'good:5'}
dry_runs: []
