---
# A low slot without a node kept the autoscaler from scaling down.
seed: 132
nodes: 3
task_history: 0
steps:
  - do: apply
    service:
      name: cache
      image: good:4
      resources:
        reservations: {memory: 2GiB}
      placement: {pack: true}
      mounts:
        - {type: bind, source: /srv, target: /srv}
      autoscale:
        max: 12
        scale_down_window: 10s
        prometheus: {url: 'http://prometheus.example', query: cache, target: 1}
      update: {parallelism: '2', order: stop_first}
  - {do: load, name: cache, tasks: 14}
  - {after: 20, do: set_node, node: n3, availability: drain, deadline: 1}
  - {do: load, name: cache}
  - do: apply
    service: {name: cache, image: 'good:8'}
dry_runs: []
