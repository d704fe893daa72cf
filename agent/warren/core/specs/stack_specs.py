"""Validates a service's DNS names within its stack. `plans/services.py` calls this at apply
time.
"""

from warren.model import stacks
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.imports import ImportSpec
from warren.model.services import ServiceSpec
from warren.state.cluster import ClusterState


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput for invalid aliases, or FailedPrecondition if a name is taken in the
    stack.

    A service that is being removed no longer holds its names.
    """
    check_aliases(spec, spec.name)
    if not spec.stack or spec.is_job:
        return
    own = _names(spec)
    for other in state.services.values():
        is_beside = other.spec.stack == spec.stack and other.spec.name != spec.name
        if is_beside and not other.removing and not other.spec.is_job:
            for name in _names(other.spec):
                if name in own:
                    raise FailedPrecondition(_conflict_message(spec, name, other.spec.name))


def check_aliases(spec: ServiceSpec | ImportSpec, path: str) -> None:
    """Raises InvalidInput for aliases without a stack, or for one that is repeated."""
    if spec.aliases and not spec.stack:
        message = "are names within a stack, so stack must also be set"
        raise InvalidInput(message, path=f"{path}.aliases")
    for index, alias in enumerate(spec.aliases):
        if alias in spec.aliases[:index]:
            raise InvalidInput(f"{alias} is listed twice", path=f"{path}.aliases[{index}]")


def _names(spec: ServiceSpec) -> tuple[str, ...]:
    return stacks.names_of(spec.stack, spec.name, spec.aliases)


def _conflict_message(spec: ServiceSpec, name: str, holder: str) -> str:
    if name in spec.aliases:
        path = f"{spec.name}.aliases[{spec.aliases.index(name)}]"
        return f"{path}: the name {name} is already used by service {holder} in stack {spec.stack}"
    return (
        f"{spec.name}.stack: the name {name} is already used by service {holder} in stack "
        f"{spec.stack}"
    )
