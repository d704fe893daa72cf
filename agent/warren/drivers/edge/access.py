"""Renders the backend rules that admit or reject a request, in evaluation order."""

from collections.abc import Iterator, Mapping

from warren.drivers.edge import replies, tls
from warren.drivers.edge.replies import Pages, respond
from warren.drivers.haproxy.syntax import NOTHING, host_lookup, quote, section, source_acl
from warren.model.ingress import PasswordHash, ProxyConfig, Site
from warren.model.routes import ForwardAuth, RateLimit
from warren.model.units import format_bytes

CLIENT_FAILURES_MAX = 20
"""The maximum number of wrong passwords per client that are hashed within 10 s."""
CLIENT_HASH_MS, TOTAL_HASH_MS = 1000, 3000
"""The CPU time that wrong passwords may cost within 10 s: per client, and in total."""

_CLIENT = "src,ipmask(32,64)"
"""The key that identifies a client. An IPv6 client usually has an entire /64."""
_PREFLIGHT = "{ var(txn.preflight) -m found }"


def rules(config: ProxyConfig, site: Site) -> Iterator[str]:
    """Returns the access rules of one route."""
    route, pages = site.route.route, replies.pages_of(config, site)
    yield replies.maintenance(pages)
    if route.allow:
        yield from source_acl("allowed", route.allow)
        yield f"{respond(403, 'Your address may not come here.', pages)} unless allowed"
    if route.rate_limit is not None:
        yield from _rate_limit(site.name, route.rate_limit, pages)
    if route.client_ca_secret:
        yield from _client_certificate(route.client_ca_secret, pages)
    if route.allow_preflight:
        yield (
            "http-request set-var(txn.preflight) bool(1) if METH_OPTIONS"
            " { req.hdr(origin) -m found } { req.hdr(access-control-request-method) -m found }"
        )
    if route.users_secret:
        yield from _basic_auth(site, pages)
    if route.forward_auth is not None:
        yield from _forward_auth(site, route.forward_auth, pages)
    if route.max_body_size:
        yield from _body_limit(route.max_body_size, pages)


def connection_rules(site: Site) -> Iterator[str]:
    """Returns the access rules of a passthrough route."""
    yield "tcp-request content reject if { var(txn.state) -m beg closed }"
    if site.route.route.allow:
        yield from source_acl("allowed", site.route.route.allow)
        yield "tcp-request content reject unless allowed"


def tables(site: Site) -> str:
    """Returns the stick table that counts each client's requests across all pools of a site."""
    limit = site.route.route.rate_limit
    if limit is None:
        return ""
    period = round(limit.per.total_seconds() * 1000)
    table = f"stick-table type ipv6 size 100k expire {2 * period}ms"
    return section(
        f"backend {site.name}:rate", (f"{table} store http_req_rate({period}ms) peers reloads",)
    )


def user_lists(config: ProxyConfig) -> str:
    """Returns a userlist for each secret, and the stick table that counts wrong passwords."""
    lists = _hashes(config)
    if not lists:
        return ""
    table = "stick-table type ipv6 size 100k expire 20s store gpc0,gpc0_rate(10s)"
    return section("backend sign-ins", (table,)) + "".join(
        section(
            f"userlist {secret}",
            (f"user {quote(each.user)} password {quote(each.value)}" for each in hashes),
        )
        for secret, hashes in lists.items()
    )


def map_values(config: ProxyConfig) -> Iterator[tuple[str, str]]:
    """Returns the entries of `texts.map` that the rules read."""
    for secret, hashes in _hashes(config).items():
        yield from ((f"{secret}:user:{h.user.encode().hex().upper()}", h.digest) for h in hashes)
    for site in config.sites.values():
        if (auth := site.route.route.forward_auth) is not None:
            yield f"{site.name}:auth", auth.path
            if auth.sign_in:
                yield f"{site.name}:sign-in", auth.sign_in


def _hashes(config: ProxyConfig) -> Mapping[str, tuple[PasswordHash, ...]]:
    return {s.route.route.users_secret: s.hashes for s in config.sites.values() if s.hashes}


def _rate_limit(name: str, limit: RateLimit, pages: Pages) -> Iterator[str]:
    yield f"http-request track-sc0 {_CLIENT} table {name}:rate"
    yield (
        f"{respond(429, 'Too many requests.', pages)}"
        f" hdr Retry-After {max(1, round(limit.per.total_seconds()))}"
        f" if {{ sc_http_req_rate(0) gt {limit.requests} }}"
    )


def _client_certificate(secret: str, pages: Pages) -> Iterator[str]:
    """Requires a client certificate that was verified against this route's CA.

    The handshake uses the CA that the SNI selects, which may be a different one.
    """
    yield "http-request set-var(txn.sni) ssl_fc_sni,lower"
    yield (
        f"{respond(421, 'This host needs a TLS connection of its own.', {})}"
        " if { ssl_fc_has_sni } !{ var(txn.host),strcmp(txn.sni) eq 0 }"
    )
    yield from host_lookup("http-request", "txn.client_ca", tls.CLIENT_CAS)
    yield (
        f"{respond(403, 'This route requires a client certificate.', pages)} unless"
        " { ssl_fc_has_sni } { ssl_c_used } { ssl_c_verify 0 }"
        f" {{ var(txn.client_ca) -m str {secret} }}"
    )
    yield "http-request set-header X-Forwarded-Tls-Client-Subject %[ssl_c_s_dn(,0,rfc2253)]"
    yield "http-request set-header X-Forwarded-Tls-Client-Cert %[ssl_c_der,base64]"


def _basic_auth(site: Site, pages: Pages) -> Iterator[str]:
    secret = site.route.route.users_secret
    yield (
        "http-request set-var(txn.sum)"
        """ 'req.fhdr(authorization),regsub("^basic +","Basic ",i),sha2(256),hex'"""
    )
    yield f"acl signed_in str({secret}:),concat(,txn.sum),map(users.map) -m found"
    if site.hashes:
        yield from _hashed_passwords(site, pages)
    yield f"http-request auth realm {site.name} unless signed_in || {_PREFLIGHT}"


def _hashed_passwords(site: Site, pages: Pages) -> Iterator[str]:
    """Verifies each password once per process, and limits the CPU cost of wrong passwords."""
    secret = site.route.route.users_secret
    cost_ms = max(each.cost_ms for each in site.hashes)
    failures = min(CLIENT_FAILURES_MAX, max(3, CLIENT_HASH_MS // cost_ms))
    yield "http-request set-var(txn.user) http_auth_user,hex"
    digest = f"str({secret}:user:),concat(,txn.user),map(texts.map)"
    yield f"http-request set-var(txn.digest) {digest}"
    # users.map changes without a reload, so a removed user is rejected immediately.
    yield f"acl hashed str({secret}:),concat(,txn.digest),map(users.map) -m found"
    yield "http-request unset-var(txn.digest) unless hashed"
    yield "http-request set-var(txn.password) http_auth_pass,sha2(256),hex if hashed"
    yield "acl signed_in var(txn.digest),map(verified.map),strcmp(txn.password) eq 0"
    yield f"http-request track-sc2 {_CLIENT} table sign-ins if hashed !signed_in"
    yield "http-request set-var(proc.hash_ms) int(0) unless { date,div(10),sub(proc.window) eq 0 }"
    yield "http-request set-var(proc.window) date,div(10)"
    yield (
        f"{respond(429, 'Too many wrong passwords.', pages)} hdr Retry-After 10"
        f" if {{ sc_gpc0_rate(2) ge {failures} }}"
        f" || {{ sc_tracked(2) }} {{ var(proc.hash_ms) -m int ge {TOTAL_HASH_MS} }}"
    )
    longest = min(each.password_bytes_max for each in site.hashes)
    yield (
        "http-request set-map(verified.map) %[var(txn.digest)] %[var(txn.password)]"
        f" if {{ sc_tracked(2) }} {{ http_auth_pass -m len le {longest} }}"
        f" {{ http_auth({secret}) }}"
    )
    wrong = "if { sc_tracked(2) } !signed_in"
    yield f"http-request sc-inc-gpc0(2) {wrong}"
    yield f"http-request set-var(proc.hash_ms) var(proc.hash_ms),add({cost_ms}) {wrong}"


def _forward_auth(site: Site, auth: ForwardAuth, pages: Pages) -> Iterator[str]:
    for name in auth.headers:
        # Only the authentication service may set it. Many frameworks read X_User as X-User.
        yield f"http-request del-header '(?i)^{name.replace('-', '.')}$' -m reg"
    if site.auth_address:
        yield f"http-request set-var(txn.auth_path) str({site.name}:auth),map(texts.map)"
        yield f"http-request set-var(txn.sign_in) str({site.name}:sign-in),map(texts.map)"
        copied = ",".join(auth.headers) or NOTHING
        yield (
            f"http-request lua.forward-auth {site.auth_address} {auth.port} {copied}"
            f" unless {_PREFLIGHT}"
        )
        yield "http-response lua.forward-auth-cookies if { var(txn.auth_cookies) -m found }"
    yield (
        f"{respond(503, 'The authentication service does not answer.', pages)}"
        f" unless {{ var(txn.authenticated) -m found }} || {_PREFLIGHT}"
    )


def _body_limit(size: int, pages: Pages) -> Iterator[str]:
    text = f"The request body is larger than {format_bytes(size)} (max_body_size)."
    yield f"{respond(413, text, pages)} if {{ req.hdr_val(content-length) gt {size} }}"
    yield f"filter lua.body-limit {size}"
    yield f"http-error status 400 {replies.reply(413, text, pages).removeprefix('status 413 ')}"
    yield "http-after-response set-status 413 if { var(txn.too_large) -m found }"
