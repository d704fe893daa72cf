---
minor_changes:
  - >-
    nodes - the mesh, balancer, DNS, ingress, runtime and disk of a node each report a condition. A failing one shows in
    C(warren node ls), C(warren_node_info), REST, the dashboard, events and metrics.
  - warren_node - the option C(wait_conditions) waits until all subsystems of the node work.
bugfixes:
  - placement - a node with a full disk, or with a failing mesh, balancer, DNS server or runtime, no longer gets new tasks.
  - site.yml - fails with the node and the cause when a subsystem of a node does not come up.
