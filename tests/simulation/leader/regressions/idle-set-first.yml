---
# The idle set of a blue/green rollout took the room of the serving set.
seed: 68
nodes: 4
steps:
  - do: apply
    service:
      name: db
      image: good:2
      replicas: 3
      resources:
        reservations: {memory: 1GiB}
      update: {strategy: blue_green}
  - do: apply
    service:
      name: api
      image: good:3
      replicas: 3
      resources:
        reservations: {memory: 1GiB}
  - {after: 2, do: set_node, node: n1, availability: drain}
  - {do: partition, node: n2}
  - do: apply
    service: {name: db, image: 'good:4'}
dry_runs: []
