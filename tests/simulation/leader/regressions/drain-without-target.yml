---
# A drain waited for a volume that no node could ever take.
seed: 512
nodes: 2
steps:
  - do: apply
    service:
      name: web
      image: good:1
      replicas: 3
      placement: {max_per_node: 1}
      stateful: true
      mounts:
        - {source: web, target: /data, per_slot: true}
  - {after: 5, do: set_node, node: n1, availability: drain, move_volumes: true}
dry_runs: []
