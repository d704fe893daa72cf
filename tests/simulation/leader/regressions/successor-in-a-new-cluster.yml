---
# A node joined a new cluster, and the successor of a stopped task had to wait for it.
seed: 1614
nodes: 3
steps:
  - do: apply
    service: {name: web, image: 'good:1'}
  - do: apply
    service: {name: db, image: 'good:2'}
  - do: apply
    service:
      name: api
      image: good:3
      replicas: 3
      stateful: true
      slot_order: ordered
      mounts:
        - {source: api, target: /data, per_slot: true}
      slot_backup: {target: offsite, live: true}
      depends_on: {db: service_healthy}
  - after: 2
    do: apply
    service: {name: api, image: 'good:4'}
  - {do: add_node}
dry_runs: []
