"""The decisions of managers and workers: pure functions of the state and an explicit `now`.

`reconcile.py` runs the leader's controllers. The packages, from the top down:

- `notifications`: which changes of the problems are sent, and their text
- `outage_plans`: what happens if nodes are lost
- `problems`: everything that needs an operator's attention
- `views`: the views and events that the API returns
- `plans`: dry runs, and the checks of changes that need the whole state
- `declarations`: ownership, pruning and handovers between the objects of a declaration
- `custom_resources`: schemas, and validation against them
- `specs`: validation and merging of the specs that users submit
- `stacks`: the limits of credentials that have stacks, and quotas
- `logins`: the rules that map the claims of an identity provider to a role and stacks
- `admission`: admission policies, and what a deployer may change
- `catalogs`: what peered clusters tell each other
- `tasks`: the lifecycle of a node's own tasks
- `assignments`: what each node is sent
- `federation`: peerings, their links, and who serves an import
- `services`: creating, restarting, moving and collecting tasks
- `backups`: when and where backups, restore tests and restores run
- `volume_moves`: when and where local volumes move
- `rollouts`: rolling, blue/green and canary updates
- `jobs`: runs and schedules
- `autoscaling`: replica counts
- `images`: which nodes hold a pushed image
- `proxies`: the callers, callees and server slots of each task's proxy
- `security`: the security checks
- `usage_history`: samples of the last hour, and their sums
- `placement`: the scheduler, the room that it keeps, and the disruption budget
- `traffic`: virtual IPs, traffic splits, draining, DNS records and network policy
- `certificates`: the TLS certificates of routes
- `cluster`: nodes, managers, the mesh and the cluster CA
- `volumes`: which volumes exist, and which have held data
- `edge`: the routing plan of the ingress proxy
- `base`: the result of a decision, indexes and names
"""
