---
security_fixes:
  - Compose, Swarm import - a Traefik router is refused if its route would get requests that a router with a restriction
    sent to the same service. This concerns a host pattern that admits only some names, a router of higher priority for
    a wider host or a shorter path, and a path prefix with a final slash until the cluster supports ``subpaths_only``.
    Any other request that a service gains is named in a note.
