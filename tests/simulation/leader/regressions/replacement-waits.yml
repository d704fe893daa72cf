---
# The replacement of a lost task waited for a dependency.
seed: 97
nodes: 3
steps:
  - do: apply
    service: {name: web, image: 'good:1'}
  - do: apply
    service:
      name: db
      image: good:2
      replicas: 3
      placement: {max_per_node: 1}
      depends_on: {web: service_healthy}
  - {after: 3, do: remove_node, node: n2}
  - do: apply
    service: {name: db, image: 'good:3'}
  - after: 15
    do: apply
    service: {name: db, image: 'good:4'}
  - do: apply
    service: {name: web, image: 'good:5'}
dry_runs: []
