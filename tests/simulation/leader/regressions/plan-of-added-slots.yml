---
# A plan placed the first batch before the added slots, which in fact start during the image pull.
seed: 1
nodes: 3
task_history: 0
steps:
  - do: apply
    service:
      name: db
      image: good:1
      ports: [{target: 80, published: 1001, mode: host}]
dry_runs:
  - do: apply
    service: {name: db, image: 'good:2', replicas: 3}
