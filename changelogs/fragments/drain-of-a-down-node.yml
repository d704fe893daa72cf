---
bugfixes:
  - >-
    maintain.yml, upgrade-os.yml, warren_node with ``wait`` - fail at once if the node goes down
    during its drain, instead of after the timeout. The playbooks also fail at once for a node that
    is already down.
  - "``warren node drain`` fails if the node goes down during the drain. It reported the node as drained."
  - A drain that moves volumes fails at once if their node is down, instead of after the timeout.
