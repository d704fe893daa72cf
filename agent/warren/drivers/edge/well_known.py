"""Renders the readiness URL, and the answers to the ACME challenges of peered clusters.

Both read `hosts.map`. Its keys change with a reload, and its values at run time, so a peer that
sends another thumbprint cannot cause reloads.
"""

from collections.abc import Iterator, Mapping

from warren.drivers.edge import replies
from warren.drivers.haproxy.syntax import host_lookup, map_file, section, set_parent
from warren.model.ingress import READY_PATH, HostState, ProxyConfig

HOSTS = "hosts.map"
IS_CHALLENGE = (
    "!{ ssl_fc } { path_beg /.well-known/acme-challenge/ }"
    " { path -m reg ^/.well-known/acme-challenge/[A-Za-z0-9_-]+$ }"
)
_BACKEND = "readiness"
_CLEAN = "field(1,:),rtrim(.),lower"
SELECT_READINESS = f"http-request set-var(txn.to) str({_BACKEND}) if {{ path -m str {READY_PATH} }}"
"""The only rule that other requests pay for. The backend has no route mode, so no redirect."""


def maps(config: ProxyConfig) -> Mapping[str, str]:
    """Returns the map of host states by its file name."""
    return {HOSTS: map_file((host, value(each)) for host, each in config.host_states.items())}


def value(state: HostState) -> str:
    """Returns a host's value in the map."""
    return f"{'ready' if state.is_ready else 'unready'}:{state.thumbprint}"


def challenge_response(thumbprint: str) -> str:
    """Returns the rule that answers a challenge. The caller appends a condition."""
    return (
        "http-request return status 200 content-type text/plain"
        f' lf-string "%[path,field(4,/)].{thumbprint}"'
    )


def peer_challenges(config: ProxyConfig) -> Iterator[str]:
    """Answers the challenges for the hosts whose certificates a peer orders."""
    if any(site.route.route.tls_from for site in config.sites.values()):
        yield (
            f"http-request set-var(txn.thumbprint) req.fhdr(host),{_CLEAN},map({HOSTS}),field(2,:)"
            f" if {IS_CHALLENGE}"
        )
        response = challenge_response("%[var(txn.thumbprint)]")
        yield f"{response} if {{ var(txn.thumbprint) -m len gt 0 }}"


def readiness_backend() -> str:
    """Returns the backend that answers the readiness URL."""
    rules = (
        "http-request set-log-level silent",
        f"http-request set-var(txn.host) url_param(host),url_dec,{_CLEAN}",
        "http-request unset-var(txn.parent)",
        set_parent("http-request"),
        *host_lookup("http-request", "txn.readiness", HOSTS),
        f"{_respond(404, 'No route leads here.')} unless {{ var(txn.readiness) -m found }}",
        f"{_respond(200, 'Ready.')} if {{ var(txn.readiness) -m beg ready }}",
        _respond(503, "Not ready."),
    )
    return section(f"backend {_BACKEND}", rules)


def _respond(status: int, text: str) -> str:
    return f"{replies.respond(status, text, {})} hdr Cache-Control no-store"
