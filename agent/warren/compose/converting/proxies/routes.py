"""Turns the routers of a project into routes.

The law: no route gives a client access that the proxy denied. A router that cannot keep its
restrictions is refused, together with the routes that would receive its requests instead.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from warren.compose.converting.proxies.ingress import Ingress
from warren.compose.converting.proxies.routers import (
    RESTRICTIONS,
    Match,
    Router,
    Unconvertible,
    intersection,
)
from warren.core.specs import route_options
from warren.model import manifest
from warren.model.errors import InvalidInput
from warren.model.records import dataclass
from warren.model.routes import Route
from warren.model.web_addresses import ANY_HOST, clean_path, patterns_for

_NEVER_CERTIFIED = re.compile(r"\*|[0-9.]+|(.*\.)?localhost")
_PRIVATE = re.compile(r"[^.]*|.*\.(local|localdomain|lan|home|home\.arpa|internal|test|docker)")
"""The names for which no public CA issues certificates."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Candidate:
    """One alternative of a router's rule."""

    router: Router
    match: Match

    @property
    def address(self) -> str:
        """The host and path of its route."""
        return f"{self.match.host}{clean_path(self.match.path)}"

    @property
    def rank(self) -> tuple[int, ...]:
        """The sort key for candidates with one address, of which the highest becomes the route."""
        router, match = self.router, self.match
        width = (not match.is_exact, -len(match.path))
        return router.serves_https, not router.is_redirect, *width, router.priority

    def serves(self, route: Mapping[str, Any], host: str, path: str) -> bool:
        """Returns True if its route includes the request."""
        is_own_path = path == route.get("path") and "subpaths_only" not in route
        return self.match.includes(host, self.match.path if is_own_path else path)

    def covers(self, other: "Candidate") -> bool:
        """Returns True if its host and path include all requests of the other."""
        mine, theirs = self.match, other.match
        if mine.is_exact and not (theirs.is_exact and mine.path == theirs.path):
            return False
        return mine.host in patterns_for(theirs.host) and theirs.path.startswith(mine.path)


def convert(routers: Sequence[Router], ingress: Ingress) -> list[tuple[Router, dict[str, Any]]]:
    """Returns the routes with their routers. Notes and refusals are added to the routers."""
    served = {each.service for each in routers if not each.is_redirect}
    candidates = [
        Candidate(router=router, match=match)
        for router in routers
        for match in router.matches
        # A route redirects HTTP by itself. A lone redirect implies that the proxy adds HTTPS.
        if not router.is_redirect or (router.service not in served and match.host != ANY_HOST)
    ]
    while True:  # Each refusal can change which of the remaining routers gets an address.
        _refuse_bypasses(candidates)
        usable = [each for each in candidates if not each.router.refusal]
        found = {}
        for each in usable:
            with _refusing(each):
                if _wins(each, usable):
                    _check_wider(each, candidates)
                    found[each] = _route(each, usable, ingress)
        for each in () if any(each.router.refusal for each in usable) else found:
            with _refusing(each):
                _check_gained_requests(each, found, candidates)
        if not any(each.router.refusal for each in usable):
            return [(each.router, route) for each, route in found.items()]


@contextmanager
def _refusing(candidate: Candidate) -> Iterator[None]:
    try:
        yield
    except Unconvertible as error:
        candidate.router.refusal = str(error)
        candidate.router.is_guard |= bool(candidate.match.clients) or bool(_restrictions(candidate))


def _wins(candidate: Candidate, usable: Sequence[Candidate]) -> bool:
    """Returns False if another router gets the candidate's address or all of its requests."""
    same = (each for each in usable if each.address == candidate.address)
    for each in usable:  # A passthrough route must be the only one of its host.
        is_rival = each.match.host == candidate.match.host and each.address != candidate.address
        if is_rival and each.router.options.get("tls") == "passthrough":
            raise Unconvertible(f"{each.router.title} passes TLS through for the same host")
    winner = max(same, key=lambda each: each.rank)
    if winner is candidate:
        winner = next((each for each in usable if _shadows(each, candidate)), candidate)
    if winner.router is candidate.router or _is_twin(candidate, winner):
        return winner is candidate
    if _is_stricter(candidate, winner) and not _shadows(winner, candidate):
        raise Unconvertible(f"{winner.router.title} has the same host and path")
    text = f"has no route for {candidate.address}, because {winner.router.title} takes precedence"
    candidate.router.notes.append(text)
    return False


def _is_twin(one: Candidate, other: Candidate) -> bool:
    """Returns True if one is the HTTP router for the other's HTTPS."""
    return one.router.is_secure != other.router.is_secure and one.address == other.address


def _shadows(one: Candidate, other: Candidate) -> bool:
    is_whole = not (one.match.excluded or one.match.clients)
    is_first = one.router.priority > other.router.priority and one.router is not other.router
    is_same_port = one.router.is_secure == other.router.is_secure
    return is_whole and is_first and is_same_port and one.covers(other)


def _restrictions(candidate: Candidate) -> dict[str, Any]:
    options = candidate.router.options
    found = {key: options[key] for key in RESTRICTIONS if key in options}
    if candidate.match.clients:
        found["allow"] = intersection(found.get("allow"), candidate.match.clients)
    return found


def _check_wider(candidate: Candidate, candidates: Sequence[Candidate]) -> None:
    """Raises Unconvertible if the route would pass on requests that the proxy kept back."""
    router, match = candidate.router, candidate.match
    siblings = [each for each in candidates if each is not candidate]
    for path in match.excluded:
        taken = (each for each in siblings if not each.match.is_exact and not each.router.refusal)
        is_taken = any((e.match.host, e.match.path) == (match.host, path) for e in taken)
        if match.path.startswith(path) or (path.startswith(match.path) and not is_taken):
            raise Unconvertible(f"its rule excludes {path}, which a route cannot do")
    if match.is_exact and match.path != clean_path(match.path):
        raise Unconvertible(f"the exact path of a route cannot end with a slash, like {match.path}")
    for each in siblings if router.is_diverted else ():
        is_same = each.router.service == router.service and not _is_twin(each, candidate)
        if is_same and _is_stricter(each, candidate):
            raise Unconvertible(f"without its redirect or rewrite, it bypasses {each.router.title}")


def _check_gained_requests(
    candidate: Candidate,
    routed: Mapping[Candidate, Mapping[str, Any]],
    candidates: Sequence[Candidate],
) -> None:
    """Notes a request that the route gets and its router did not, or raises if that was restricted.

    Routes have no priorities and no patterns. The outcome changes only where a rule begins, so
    one request at the start of each rule and one below it stand for all.
    """
    router, match = candidate.router, candidate.match
    gained = []
    for host, path in _requests(candidate, routed[candidate], candidates):
        serving = (each for each, route in routed.items() if each.serves(route, host, path))
        if max(serving, key=_specificity) is not candidate:
            continue
        # Other clients pass a rule with a condition on their address.
        rivals = (e for e in candidates if e.router is router or not e.match.clients)
        selected = (
            each
            for each in rivals
            if each.router.is_secure == router.is_secure
            and each.match.includes(host, path)
            and not path.startswith(each.match.excluded)
            and not (each is candidate and match.is_partial_host and host == match.host)
        )
        before = max(selected, key=lambda e: (e.router.priority, *_specificity(e)), default=None)
        if before is None or before.router.service != router.service:
            gained.append(f"{host}{path}")
        elif before.router is not router and _is_stricter(before, candidate):
            raise Unconvertible(
                f"its route would also get {host}{path}, which {before.router.title} restricts: "
                "add that to its rule, or write the routes under x-warren"
            )
    if gained:
        router.notes.append(f"also gets {gained[0]}, which the proxy did not send to its service")


def _requests(
    candidate: Candidate, route: Mapping[str, Any], others: Sequence[Candidate]
) -> list[tuple[str, str]]:
    """Returns the hosts and paths at which a rule begins, among those that the route includes."""
    own = candidate.match
    found = dict.fromkeys(
        (host, path)
        for each in (own, *(other.match for other in others))
        for start in (each.path, *each.excluded)
        for host in (own.host, each.host)
        for path in (clean_path(start), start, f"{start.rstrip('/')}/x")
    )
    return [each for each in found if candidate.serves(route, *each)]


def _specificity(candidate: Candidate) -> tuple[int, ...]:
    """Returns the sort key by which edge nodes choose among the routes that include a request."""
    match = candidate.match
    return match.host != ANY_HOST, not match.host.startswith("*"), match.is_exact, len(match.path)


def _is_stricter(one: Candidate, other: Candidate) -> bool:
    """Returns True if one may have a restriction that the other lacks."""
    if one.router.refusal:
        return one.router.is_guard
    known = _restrictions(other)
    return any(known.get(key) != v for key, v in _restrictions(one).items())


def _route(
    candidate: Candidate, candidates: Sequence[Candidate], ingress: Ingress
) -> dict[str, Any]:
    router, match = candidate.router, candidate.match
    if not 0 < router.port < 2**16:
        raise Unconvertible(f"{router.port} is not a port number")
    path = clean_path(match.path)
    route: dict[str, Any] = {"host": match.host, **({"path": path} if path != "/" else {})}
    stripped = [each for each in map(clean_path, router.stripped) if each != "/"]
    if path in stripped:
        route["strip_path"] = True
    elif any(each.startswith(path) or path.startswith(each) for each in stripped):
        router.notes.append("loses stripPrefix, because a route can only remove its own path")
    if match.is_exact or not (match.path.endswith("/") or "strip_path" in route):
        route["path_match"] = "exact" if match.is_exact else "prefix"
    twins = [each for each in candidates if each.address == candidate.address]
    # An address has one route, so this one also stands for a rule that matches the path itself.
    if ingress.has_subpaths and not any(each.match.includes(match.host, path) for each in twins):
        route["subpaths_only"] = True
    route |= {"port": router.port, **router.options, **_restrictions(candidate)}
    serves_http = any(each.router.serves_http and not each.router.refusal for each in twins)
    if "tls" not in route and not _uses_tls(candidate, ingress, serves_http=serves_http):
        route["tls"] = "off"
        route.pop("hsts", None)
    try:
        route_options.check(manifest.parse(Route, route, "route")[0], "route")
    except InvalidInput as error:
        raise Unconvertible(error.message.removeprefix("route.")) from None
    _check_free(candidate, route, ingress)
    return route


def _uses_tls(candidate: Candidate, ingress: Ingress, *, serves_http: bool) -> bool:
    """Decides between HTTPS and HTTP, as a route serves only one of them."""
    router, host = candidate.router, candidate.match.host
    if not router.serves_https:
        return False
    is_private = _PRIVATE.fullmatch(host) and not (ingress.has_acme and ingress.has_private_ca)
    if _NEVER_CERTIFIED.fullmatch(host) or is_private:
        has_credentials = router.users or router.auth_service
        if has_credentials and not serves_http and not host.endswith("localhost"):
            raise Unconvertible(
                f"no certificate can be ordered for {host}, and its users would sign in over plain "
                "HTTP: routes have tls_secret"
            )
        router.notes.append(f"serves {host} over plain HTTP: no certificate can be ordered for it")
        return False
    missing = "" if ingress.has_dns_hook or not host.startswith("*") else "warren_acme_dns"
    missing = missing if ingress.has_acme else "warren_acme_email"
    if missing and serves_http:
        router.notes.append(f"serves {host} only over plain HTTP until you set {missing}")
        return False
    if missing:
        router.notes.append(
            f"does not serve {host} until you set {missing} (docs/networking/https.md)"
        )
    elif serves_http:
        router.notes.append(f"redirects HTTP requests for {host} to HTTPS")
    return True


def _check_free(candidate: Candidate, route: dict[str, Any], ingress: Ingress) -> None:
    for other in ingress.routes:
        if other.host != route["host"]:
            continue
        is_whole_host = "passthrough" in (other.tls.value, route.get("tls"))
        if other.address == candidate.address or (is_whole_host and other.host != ANY_HOST):
            holder = f"service {other.service}" if other.service else f"route {other.name}"
            raise Unconvertible(f"{other.address} already leads to {holder}")


def _refuse_bypasses(candidates: Sequence[Candidate]) -> None:
    """Refuses the routers that would get the requests of a refused guard."""
    guards = [each for each in candidates if each.router.refusal and each.router.is_guard]
    for guard in guards:
        for each in candidates:
            if not each.router.refusal and _inherits(each, guard):
                each.router.refusal = f"it would get the requests of {guard.router.title}"


def _inherits(candidate: Candidate, guard: Candidate) -> bool:
    mine, theirs = candidate.match, guard.match
    if theirs.host == ANY_HOST and candidate.router.service != guard.router.service:
        return False
    if candidate.router.is_secure != guard.router.is_secure:
        if candidate.router.is_secure:
            return False  # The requests are redirected to HTTPS, which had its own rules.
    elif candidate.router.priority > guard.router.priority > 0:
        return False
    is_host = mine.host in patterns_for(theirs.host) or theirs.host in patterns_for(mine.host)
    return is_host and (mine.path.startswith(theirs.path) or theirs.path.startswith(mine.path))
