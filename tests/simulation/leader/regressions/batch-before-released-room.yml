---
# The plan chose the next batch after the last one had released its room, and the leader before.
seed: 335
nodes: 3
steps:
  - do: apply
    service:
      name: web
      image: good:1
      resources:
        reservations: {memory: 1GiB}
  - do: apply
    service:
      name: api
      image: good:3
      resources:
        reservations: {memory: 1GiB, cpus: 0.5}
      autoscale: {max: 8, cpu_percent: 50}
  - {do: crash, node: n3}
  - {do: add_node}
  - {do: remove_node, node: n2}
  - {do: load, name: api, tasks: 14}
  - {do: set_node, node: n1, availability: drain}
dry_runs:
  - do: apply
    service:
      name: api
      resources:
        reservations: {memory: 512MiB, cpus: 0.5}
      update: {parallelism: '2', order: stop_first}
