"""Words the values of `Peering.problem`, and decides which one stands while a peer is silent.

Each change is a log entry, so a text never depends on the attempt or on the manager that answered.
"""

from warren.model.peerings import Peering
from warren.model.pem import certificates_in

TEXT_CHARACTERS_MAX = 200
_REFUSED = "refused by "
_UNTRUSTED = "cannot authenticate with "


def printable(text: str) -> str:
    """Returns a peer's text as one short line that is safe to print and to log."""
    line = "".join(c if c.isprintable() else " " for c in text[:TEXT_CHARACTERS_MAX])
    return line + "..." if len(text) > TEXT_CHARACTERS_MAX else line


def paused(name: str) -> str:
    return f"{name} has paused the peering"


def refused(name: str) -> str:
    return (
        f"{_REFUSED}{name}: it has removed the peering or replaced its credential; "
        "accept a new invitation"
    )


def unsupported(name: str) -> str:
    return f"{_REFUSED}{name}: its managers run a release without cluster peering"


def untrusted(name: str) -> str:
    return (
        f"{_UNTRUSTED}{name}: its CA was replaced while this cluster was not connected; "
        "accept a new invitation"
    )


def expired(name: str) -> str:
    return f"{_UNTRUSTED}{name}: this cluster's certificate has expired; accept a new invitation"


def dropped(name: str, reason: str) -> str:
    return f"the last catalog from {name} was dropped: {printable(reason)}"


def dropped_by_peer(name: str, reason: str) -> str:
    return f"{name} has dropped this cluster's catalog: {printable(reason)}"


def while_silent(peering: Peering, last: str) -> str:
    """Returns the problem of a peer without a stream, whose problem has been `last`.

    A known reason why there is no stream stands until there is one again.
    """
    name, credential = peering.spec.name, peering.credential
    if last == paused(name) or last.startswith((_REFUSED, _UNTRUSTED)):
        return last
    if credential is None:
        return f"{name} is not connected to this cluster's managers"
    problem = f"cannot reach the managers of {name} at {', '.join(credential.managers)}"
    if len(certificates_in(credential.ca_certificates)) > 1:
        # A manager that rejects a certificate only closes the connection.
        return f"{problem}; if they have finished their CA rotation since, accept a new invitation"
    return problem
