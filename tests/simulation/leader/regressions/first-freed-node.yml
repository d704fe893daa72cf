---
# A new task waited for the port of two stopping tasks, and got the node of the one that exited first.
seed: 1797
nodes: 3
steps:
  - do: apply
    service:
      name: web
      image: good:1
      replicas: 3
      ports:
        - {target: 80, published: 1000, mode: host}
  - {after: 15, do: stop_task, name: db}
dry_runs:
  - do: apply
    service: {name: web, image: 'good:6', replicas: 1}
