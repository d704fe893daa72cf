---
minor_changes:
  - Private hosts get certificates through the DNS-01 challenge. ``warren_acme_dns`` lists the zones and their providers,
    which can be a server that supports RFC 2136 or a provider of dns-lexicon. ``site.yml`` tests new credentials before it
    installs them.
  - "``warren_acme_wildcards`` orders wildcard certificates that serve all routes they cover, so a new route has HTTPS at
    once. A route that waits for its own certificate is served with a wildcard certificate if the cluster has one."
  - "``warren certificate ls``, the REST API and the dashboard show the challenge of each certificate."
bugfixes:
  - Warren reports the last line of a DNS hook's standard error instead of the first, which for a traceback said nothing.
  - A new leader removes the TXT record of an order that its predecessor did not finish, and a leader that steps down no
    longer removes a record that its successor needs.
