---
security_fixes:
  - Compose, Swarm import - a Traefik router is refused if its route would get requests that a router with a restriction
    sent to the same service. This concerns a path prefix with a final slash, a host pattern that admits only some names,
    and a router of higher priority for a wider host or a shorter path. Any other request that a service gains is named
    in a note.
