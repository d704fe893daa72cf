"""Finds the writes that take something which other objects compete for.

The API checks published ports, names in a stack, the TLS options of a host and the writers of a
volume against all other objects, a proxy against its callers and callees, and dependencies and
affinities for cycles, and a stack's services against its quota. The log checks only the version of
the object that changes, so two such writes must not be decided on the same state.
"""

from collections.abc import Hashable

from warren.core.stacks import quotas
from warren.core.traffic import call_pairs
from warren.model import port_spans, slot_templates, stacks
from warren.model.services import ServiceSpec
from warren.state import commands as c
from warren.state import mounts, provenances
from warren.state.cluster import ClusterState

_DECIDE_PAIRS = ("proxy", "mtls", "allow_from", "network_mode")


def takes_any(state: ClusterState, command: c.Command | None) -> bool:
    """Returns True if the command may claim something that its object does not hold yet."""
    match command:
        case c.Transaction() | c.PutService() | c.StartRollout() | c.StartRun() if (
            quotas.takes_quota(state, command)
        ):
            return True
        case c.Transaction():
            # A new owner changes no version, so two could adopt the same object at once.
            adopts = any(provenances.stored(state, key) is not None for key in command.owned)
            return adopts or any(takes_any(state, member) for member in command.commands)
        case c.PutService() | c.StartRollout():
            stored = state.services.get(command.spec.name)
            before = stored.spec if stored else None
            if _changes_pairs(state, before, command.spec):
                return True
            return bool(_claims(command.spec) - (_claims(before) if before else set()))
        case c.SetRollout():
            return command.rollout.backwards  # An abort restores the previous template.
        case c.PutVolume():
            return command.spec.name in state.volumes  # It may stop being shared.
        case _:
            return isinstance(command, c.PutRoute | c.PutClusterSpec)


def _changes_pairs(state: ClusterState, before: ServiceSpec | None, after: ServiceSpec) -> bool:
    """Returns True if the change may lock a caller out, together with another one."""
    if before is None:
        return after.proxy is not None or call_pairs.has_proxies(state)
    if before.proxy is None and after.proxy is None:
        return False
    return any(getattr(before, key) != getattr(after, key) for key in _DECIDE_PAIRS)


def _claims(spec: ServiceSpec) -> set[Hashable]:
    names = stacks.names_of(spec.stack, spec.name, spec.aliases) if spec.stack else ()
    return {
        *((spec.ports[index], span) for index, span in port_spans.of_service(spec).items()),
        *((spec.stack, name) for name in names),
        *(
            (route.address, route.tls, route.client_ca_secret, route.default_certificate)
            for route in spec.routes
        ),
        *mounts.writable_volumes(spec),
        *slot_templates.per_slot_mounts(spec),
        *spec.depends_on,
        *(("placement.with", name) for name in spec.placement.with_),
        *(("placement.apart_from", name) for name in spec.placement.apart_from),
    }
