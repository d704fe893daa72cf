---
# A rollout was complete although none of its tasks had a node.
seed: 13
nodes: 3
steps:
  - do: apply
    service:
      name: db
      image: good:2
      placement: {ranking: power, ranking_required: true}
  - do: apply
    service: {name: db, image: 'gone:1'}
dry_runs: []
