---
# The plan for a rollout's image pulls crashed while its before job ran, so nothing was pulled.
seed: 1
nodes: 2
steps:
  - do: apply
    service: {name: migrate, image: 'good:0', mode: job}
  - do: apply
    service:
      name: web
      image: good:1
      update:
        order: stop_first
        before: {job: migrate}
  - after: 10
    do: apply
    service: {name: web, image: 'good:2'}
dry_runs: []
