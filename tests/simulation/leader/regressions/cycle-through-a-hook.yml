---
# A rollout waited for itself.
seed: 81
nodes: 4
steps:
  - do: apply
    service:
      name: report
      image: good:0
      mode: job
      depends_on: {db: service_healthy}
  - do: apply
    service:
      name: web
      image: good:1
      update:
        after: {job: report}
  - do: apply
    service:
      name: db
      image: good:2
      depends_on: {web: service_healthy}
  - do: apply
    service: {name: web, image: 'good:5'}
dry_runs: []
