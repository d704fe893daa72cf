---
# A drained node released an old global task just before the rollout ended, and a node still sent to it.
seed: 1746
nodes: 3
tasks_fail: true
is_limited: true
steps:
  - do: apply
    service:
      name: web
      image: good:1
      ports:
        - {target: 80, published: 1000}
      drain_delay: 1s
      resources:
        reservations: {memory: 1GiB}
      health:
        tcp: {}
      mode: global
      update: {order: stop_first, monitor: 1s}
  - do: apply
    service:
      name: db
      image: good:2
      resources:
        reservations: {memory: 2GiB}
      mounts:
        - {source: db-one, target: /data}
      update: {monitor: 1s}
  - do: apply
    service:
      name: api
      image: good:3
      ports:
        - {target: 80}
      resources:
        reservations: {memory: 1GiB}
      mode: global
      update: {progress_deadline: 20s, strategy: blue_green}
  - {after: 1, do: set_node, node: n1, availability: drain}
  - after: 15
    do: apply
    service: {name: web, image: 'good:4'}
  - do: apply
    service: {name: db, image: 'good:4'}
  - do: apply
    service: {name: api, image: 'good:4'}
  - after: 8
    do: apply
    service: {name: web}
  - {after: 3, do: crash, node: n2, seconds: 1}
  - after: 8
    do: apply
    service: {name: web, image: 'good:5'}
  - do: apply
    service: {name: db, image: 'good:5'}
  - do: apply
    service: {name: api, image: 'good:5'}
  - {after: 30, do: rollout, name: web, action: rollback}
  - {after: 3, do: set_node, node: n3, availability: drain}
dry_runs: []
