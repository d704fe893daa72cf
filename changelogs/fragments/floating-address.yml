---
major_changes:
  - The new variable ``warren_ingress_addresses`` gives the ingress nodes floating IPv4 and IPv6 addresses, which fail
    over within seconds and without the managers. A drain moves them first, and ``warren_ingress_takeover_hook`` can move
    them through a provider's API. ``warren node ls`` and the dashboard show the holders.
