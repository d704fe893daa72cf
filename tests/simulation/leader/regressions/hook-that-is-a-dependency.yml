---
# A before job that is also a dependency ran twice, because its run had left the job's history.
seed: 1
nodes: 3
task_history: 0
steps:
  - do: apply
    service: {name: migrate, image: 'good:1', mode: job, job: {history: 1}}
  - {after: 1, do: run, name: migrate}
  - after: 30
    do: apply
    service:
      name: api
      image: good:1
      depends_on: {migrate: service_completed_successfully}
      update: {before: {job: migrate}}
  - do: apply
    service:
      name: web
      image: good:1
      update: {before: {job: migrate}}
  - after: 60
    do: apply
    service: {name: api, image: 'good:2'}
  - do: apply
    service: {name: web, image: 'good:2'}
dry_runs: []
