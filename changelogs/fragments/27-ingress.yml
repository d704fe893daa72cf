---
minor_changes:
  - >-
    routes - new options C(forward_auth), C(client_ca_secret), C(allow_preflight), C(default_certificate),
    C(proxy_protocol), C(task_ca_secret), C(task_server_name), C(max_body_size), C(compression), C(hsts) and C(error_pages),
    catch-all routes, and the values C(passthrough) for C(tls) and C(https) for C(protocol). See docs/ingress-recipes.md.
  - >-
    cluster - the new setting C(ingress) (C(warren_ingress_settings), C(warren cluster update)) has the PROXY protocol from
    load balancers, a health path, the header size, underscores in headers, an access log and error pages.
  - routes - C(allow) and C(trusted_proxies) accept IPv6 networks, and C(rate_limit) counts an IPv6 client by its /64.
  - >-
    routes - modules and the CLI wait until edge nodes have applied a changed route, and warn about its problems. Use
    C(wait=false) or C(--detach) to skip that.
security_fixes:
  - >-
    ingress - a slash in C(Host) bypassed C(allow) and C(users_secret) on Debian 12, as did paths such as C(/admin;x) for
    some applications. A restricted route that cannot be served answers 503, instead of falling back to a shorter path.
  - >-
    ingress - C(users_secret) verifies bcrypt and SHA-crypt hashes, and refuses other hashes by name. The hash itself was
    accepted as the password.
  - ingress - all C(X-Forwarded) headers of a client that is not a trusted proxy are removed.
bugfixes:
  - >-
    ingress - C(strip_path) keeps the rest of the path at any length, sets C(X-Forwarded-Prefix), and redirects a GET request
    for the bare prefix to the prefix with a slash.
  - ingress - a certificate or route that HAProxy rejects affects only that route, which reports it.
  - >-
    ingress - behind trusted proxies, the client is the last untrusted address in C(X-Forwarded-For), and C(X-Forwarded-Proto)
    is honoured, which ends redirect loops.
  - ingress - websockets and uploads survive any number of route changes, within a memory limit.
  - ingress - routes of one host have separate affinity cookies, and large added headers work with large bodies.
  - ingress - C(%2F) and C(//) reach the task on hosts with restricted routes, unless they change the route.
  - ingress - a host's own RSA certificate precedes an ECDSA wildcard.
  - ingress - C(Host) may end with a dot, and the redirect to HTTPS drops its port.
  - ingress - redirects support a query in the target, C(strip_path) and C(response_headers).
