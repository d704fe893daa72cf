---
# A rollout waited forever for a hook that could not start.
seed: 32
nodes: 2
task_history: 0
steps:
  - do: apply
    service:
      name: migrate
      image: good:0
      mode: job
      depends_on: {api: service_healthy}
  - do: apply
    service:
      name: db
      image: good:2
      update:
        before: {job: migrate}
  - do: apply
    service:
      name: db
      resources:
        reservations: {memory: 2GiB}
dry_runs: []
