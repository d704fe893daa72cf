---
security_fixes:
  - >-
    REST API - a client without credentials cannot block a manager with a large request. Managers check the credentials
    and the role before they read a body, and limit headers, bodies, JSON values, connections and the rate of
    unauthenticated requests. ``docs/rest.md`` lists the limits.
  - >-
    managers - the join port accepts messages of at most 64 KiB.
  - >-
    managers - a size or duration of more than 100 characters is refused, because parsing it could block a manager.
bugfixes:
  - >-
    REST API - a token or a cookie works when the client also sends an expired certificate or one from another CA. The
    gateway names the cluster's CA when it asks for a certificate, so that browsers offer no other.
