---
# A canary's task was stopped to make room for its successor, and another task took that room.
seed: 937
nodes: 4
task_history: 0
steps:
  - do: apply
    service:
      name: web
      image: good:1
      ports:
        - {target: 80, published: 1000, mode: host}
      resources:
        reservations: {cpus: 0.5}
      autoscale: {max: 12, cpu_percent: 50}
      update:
        strategy: canary
        steps:
          - {weight: 75, manual: true}
  - do: apply
    service:
      name: db
      image: good:2
      replicas: 3
      ports:
        - {target: 80}
      health:
        tcp: {}
  - after: 15
    do: apply
    service: {name: web, image: 'good:3'}
  - {after: 2, do: crash, node: n3}
  - {after: 0.5, do: load, name: web, tasks: 14}
  - {after: 5, do: stop_task, name: web}
dry_runs: []
