---
security_fixes:
  - Peering - a different cluster cannot take the name of a removed peering while exports or imports refer to that name.
    Previously, it received those exports. To replace a peer on purpose, run ``warren peering forget NAME``, or use
    ``warren_peering`` with the state ``forgotten``.
