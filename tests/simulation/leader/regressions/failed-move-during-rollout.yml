---
# A move failed during a rollout, and its source lacked the new image.
seed: 1278
nodes: 2
steps:
  - do: rank
    scores: {n1: -1}
    seconds: 5
  - do: apply
    service:
      name: web
      image: good:1
      replicas: 4
      ports:
        - {target: 80, published: 1000, mode: host}
      resources:
        reservations: {memory: 1GiB}
      update: {parallelism: '2', min_healthy: 50%}
  - do: apply
    service:
      name: db
      image: good:2
      replicas: 2
      ports:
        - {target: 80, published: 1001}
      resources:
        reservations: {memory: 2GiB}
      update: {order: stop_first}
  - do: apply
    service:
      name: cache
      image: good:4
      replicas: 3
      ports:
        - {target: 80, published: 1003}
      resources:
        reservations: {memory: 512MiB}
      placement: {ranking: power}
      health:
        tcp: {}
      stateful: true
      mounts:
        - {source: cache, target: /data, per_slot: true}
      update: {parallelism: '2', progress_deadline: 20s}
  - {after: 1, do: back_up, name: cache, seconds: 3}
  - {after: 15, do: restart_agent, node: n1, seconds: 60}
  - after: 3
    do: apply
    service: {name: db, image: 'good:5'}
  - {after: 0.5, do: rollout, name: db, action: pause}
  - {after: 2, do: load, name: db}
  - {after: 2, do: set_node, node: n2, availability: drain, move_volumes: true}
  - {after: 5, do: back_up, name: cache, slot: 2}
  - {after: 15, do: partition, node: n2, seconds: 1}
  - after: 0.05
    do: apply
    service: {name: web, image: 'good:6'}
  - {after: 2, do: change_leader}
  - after: 8
    do: apply
    service: {name: cache, image: 'late:1'}
  - {after: 8, do: back_up, name: db}
  - after: 2
    do: rank
    exclude: [n1]
    seconds: 5
  - after: 8
    do: apply
    service: {name: web}
  - {after: 0.5, do: change_leader}
  - {after: 5, do: move, name: api, node: n2}
  - after: 0.5
    do: apply
    service: {name: web, image: 'good:7'}
  - do: apply
    service: {name: cache, image: 'good:7'}
dry_runs: []
