---
# A slot's second task counted as load.
seed: 154
nodes: 3
steps:
  - do: apply
    service:
      name: api
      image: good:3
      resources:
        reservations: {cpus: 0.5}
      autoscale: {max: 12, cpu_percent: 50}
  - {after: 8, do: restart_agent, node: n1}
  - {do: restart, name: api}
  - {do: lose_registry}
dry_runs: []
