"""Finds the writes that take something which other objects compete for.

The API checks published ports, names in a stack, the TLS options of a host and the writers of a
volume against all other objects, but the log checks only the version of the object that changes.
Two such writes must therefore not be decided on the same state.
"""

from collections.abc import Hashable

from warren.model import port_spans, stacks
from warren.model.services import ServiceSpec
from warren.state import commands as c
from warren.state import mounts
from warren.state.cluster import ClusterState


def takes_any(state: ClusterState, command: c.Command | None) -> bool:
    """Returns True if the command may claim something that its object does not hold yet."""
    match command:
        case c.Transaction():
            return any(takes_any(state, member) for member in command.commands)
        case c.PutService() | c.StartRollout():
            stored = state.services.get(command.spec.name)
            return bool(_claims(command.spec) - (_claims(stored.spec) if stored else set()))
        case c.PutVolume():
            return command.spec.name in state.volumes  # It may stop being shared.
        case _:
            return isinstance(command, c.PutRoute | c.PutClusterSpec)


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
    }
