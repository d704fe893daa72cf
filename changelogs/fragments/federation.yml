---
major_changes:
  - >-
    Clusters can be peered with ``peering.yml`` or an invitation token. They can then call each other's services
    (``export_to`` and ``imports``), fail over to each other, serve one public name, and share secrets and configs.
bugfixes:
  - >-
    A user's secret that had the name of a route's ACME certificate is no longer deleted seven days after the route.
  - >-
    A dry run of a declaration no longer reports an unchanged object as changed when it was the last one written.
