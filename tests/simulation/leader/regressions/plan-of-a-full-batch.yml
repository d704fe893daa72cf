---
# A plan let one new task become ready before the others of its batch had to stop their old ones.
seed: 1
nodes: 4
task_history: 0
steps:
  - do: apply
    service:
      name: db
      image: good:1
      replicas: 3
      health: {tcp: {port: 80}}
      placement: {max_per_node: 1}
      update: {parallelism: 100%, monitor: 0s, min_healthy: '1'}
dry_runs:
  - do: apply
    service: {name: db, env: {VERSION: '2'}}
