---
# A task stopped for a successor whose image could not be pulled.
seed: 73
nodes: 3
task_history: 0
steps:
  - do: apply
    service:
      name: web
      image: good:1
      update: {order: stop_first, on_failure: continue}
  - {after: 15, do: lose_registry}
  - do: apply
    service: {name: web, image: 'good:4'}
dry_runs: []
