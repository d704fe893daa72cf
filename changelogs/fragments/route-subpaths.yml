---
minor_changes:
  - Routes - the new option ``subpaths_only`` matches ``/a/`` and the paths below it, but not ``/a``.
security_fixes:
  - Compose, Swarm import - the route for a Traefik ``PathPrefix`` or a ``VIRTUAL_PATH`` of ``/a/`` no longer gets ``/a``.
    That request goes to the route with the next shorter path, with that route's access rules, or gets 404. Once all
    managers and ingress nodes are upgraded, the next ``compose up`` changes the route and restarts no task.
