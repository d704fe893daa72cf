"""Validates a service's DNS names within its stack. `plans/services.py` calls this at apply
time.
"""

from collections.abc import Iterable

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
    if not spec.is_job:
        for name, holder in taken_names(spec, state).items():
            raise FailedPrecondition(_conflict_message(spec, name, holder))


def taken_names(spec: ServiceSpec | ImportSpec, state: ClusterState) -> dict[str, str]:
    """Returns those of the spec's names that other services of its stack have, with each holder."""
    holders = {name: state.holders_in_stack(spec.stack, name) for name in _names(spec)}
    return {name: min(others) for name, all_ in holders.items() if (others := all_ - {spec.name})}


def shared_names(
    spec: ServiceSpec | ImportSpec, others: Iterable[ServiceSpec | ImportSpec]
) -> dict[str, str]:
    """Returns those of the spec's names that others in its stack have too, with each holder."""
    if not spec.stack:
        return {}
    own = _names(spec)
    beside = (each for each in others if each.stack == spec.stack and each.name != spec.name)
    return {name: each.name for each in beside for name in _names(each) if name in own}


def check_aliases(spec: ServiceSpec | ImportSpec, path: str) -> None:
    """Raises InvalidInput for aliases without a stack, or for one that is repeated."""
    if spec.aliases and not spec.stack:
        message = "are names within a stack, so stack must also be set"
        raise InvalidInput(message, path=f"{path}.aliases")
    for index, alias in enumerate(spec.aliases):
        if alias in spec.aliases[:index]:
            raise InvalidInput(f"{alias} is listed twice", path=f"{path}.aliases[{index}]")


def _names(spec: ServiceSpec | ImportSpec) -> tuple[str, ...]:
    return stacks.names_of(spec.stack, spec.name, spec.aliases)


def _conflict_message(spec: ServiceSpec, name: str, holder: str) -> str:
    if name in spec.aliases:
        path = f"{spec.name}.aliases[{spec.aliases.index(name)}]"
        return f"{path}: the name {name} is already used by service {holder} in stack {spec.stack}"
    return (
        f"{spec.name}.stack: the name {name} is already used by service {holder} in stack "
        f"{spec.stack}"
    )
