---
security_fixes:
  - Access control - revoking a credential ends its open commands, copies, logs, watches and other calls within 5
    seconds, and so does its expiry. Previously, they continued without limit.
  - Access control - a renewal at the moment of a revocation no longer restores the credential. A connection that was
    opened before a certificate expired can no longer use or renew it.
  - warren_access - if the file's credential is replaced by one with a lower role, fewer kinds or an earlier final date,
    the old one is revoked. Previously, it stayed valid.
  - Access control - the join port limits the rate of attempts without a valid token or invitation.
  - Documentation - the examples for pipelines issue a ``deployer`` credential. Previously, they issued an operator's.
    If you followed them, issue a new credential and revoke the old one.
minor_changes:
  - Access control - a credential can have a final date that no renewal passes. Use ``--until`` with
    ``warren access issue`` and ``warren token create``, or ``not_after`` with ``warren_access`` and ``POST /tokens``.
bugfixes:
  - Access control - an expired credential stays in ``warren access ls`` and in the overview for up to seven days.
    Previously, it disappeared at its expiry.
  - Dashboard - a browser whose credential was revoked is signed out. ``GET /session`` and ``GET /events`` return 401.
  - CLI - ``warren events -f`` fails with the reason if the credential was revoked or has expired. Previously, it could
    retry forever.
  - warren_access - check mode refuses an invalid lifetime, and options that the managers do not support yet.
