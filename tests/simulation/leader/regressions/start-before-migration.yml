---
# A paused rollout started its revision before the migration had succeeded.
seed: 98
nodes: 3
steps:
  - do: apply
    service:
      name: migrate
      image: good:0
      job: {on_lost: fail}
  - do: apply
    service:
      name: web
      image: good:1
      depends_on: {migrate: service_completed_successfully}
  - do: apply
    service: {name: db, image: 'good:2'}
  - after: 30
    do: apply
    service: {name: migrate, image: 'good:9'}
  - {do: crash, node: n2}
  - {do: crash, node: n3}
  - do: apply
    service:
      name: web
      image: good:13
      update: {on_failure: pause}
dry_runs: []
