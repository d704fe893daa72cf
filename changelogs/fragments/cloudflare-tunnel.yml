---
minor_changes:
  - >-
    The role ``cloudflared`` runs a Cloudflare tunnel as a service, and manages its DNS records and WAF rules with the
    new module ``warren_cloudflare``. It is tested only against a mock; see ``docs/cloudflare-tunnel.md``.
