---
# A drain moved a slot's volume next to that of another slot.
seed: 61
nodes: 3
task_history: 0
steps:
  - do: apply
    service:
      name: web
      image: good:1
      placement: {max_per_node: 1}
      stateful: true
      slot_order: ordered
      mounts:
        - {source: web, target: /data, per_slot: true}
      autoscale:
        max: 12
        prometheus: {url: 'http://prometheus.example', query: web, target: 1}
  - {do: load, name: web, tasks: 4}
  - after: 5
    do: apply
    service: {name: web, image: 'bad:1'}
  - {after: 2, do: set_node, node: n3, availability: drain, move_volumes: true}
dry_runs: []
