---
# A rollout started slots that were still waiting for their turn.
seed: 98
nodes: 3
steps:
  - do: apply
    service: {name: web, image: 'good:1'}
  - do: apply
    service:
      name: db
      image: good:2
      replicas: 4
      slot_order: ordered
      depends_on: {web: service_healthy}
  - do: apply
    service: {name: db, image: 'good:11'}
dry_runs: []
