---
minor_changes:
  - "``warren compose run`` runs a one-off command in a new container of a service, with its volumes, secrets and network
    access, and with input and a terminal. It works beside the running service, and before the first ``up``."
  - "``warren port-forward SERVICE [LOCAL:]REMOTE`` forwards local ports to a task, also to one that listens only on its
    loopback. It needs the same role as ``warren exec``."
