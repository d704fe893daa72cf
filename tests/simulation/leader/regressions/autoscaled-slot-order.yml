---
# Slots that the autoscaler added again started out of order.
seed: 723
nodes: 4
steps:
  - do: apply
    service:
      name: web
      image: good:1
      replicas: 4
      slot_order: ordered
      autoscale:
        max: 12
        scale_down_window: 10s
        prometheus: {url: 'http://prometheus.example', query: web, target: 1}
  - {after: 1, do: crash, node: n3}
  - after: 2
    do: apply
    service: {name: db, image: 'good:5'}
  - {after: 2, do: rollout, name: cache, action: rollback}
  - after: 2
    do: apply
    service: {name: api, image: 'good:6'}
  - {after: 0.5, do: crash, node: n3}
  - after: 0.5
    do: apply
    service: {name: migrate}
  - {after: 3, do: load, name: web, tasks: 14}
dry_runs: []
