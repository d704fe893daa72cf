---
# A service that failed on every node blocked a drain.
seed: 1
nodes: 2
steps:
  - do: apply
    service: {name: web, image: 'bad:1'}
  - {after: 10, do: set_node, node: n1, availability: drain}
dry_runs: []
