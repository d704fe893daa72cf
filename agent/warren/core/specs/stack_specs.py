"""Validates a service's names within its stack, and the cluster's settings for stacks."""

from collections.abc import Iterable, Mapping

from warren.model import stacks
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.imports import ImportSpec
from warren.model.services import ServiceSpec
from warren.model.stack_settings import STACKS_MAX, StackSettings, stack_of
from warren.state.cluster import ClusterState

_CERTIFICATE_PREFIXES = ("certificate", "wildcard")


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput for invalid aliases, or FailedPrecondition if a name is taken in the
    stack.

    A service that is being removed no longer holds its names.
    """
    check_aliases(spec, spec.name)
    if state.cluster is not None and (error := _mismatch(spec, state.cluster.spec.stacks)):
        raise InvalidInput(error, path=f"{spec.name}.stack")
    if not spec.is_job:
        for name, holder in taken_names(spec, state).items():
            raise FailedPrecondition(_conflict_message(spec, name, holder))


def check_settings(stacks: Mapping[str, StackSettings], services: Iterable[ServiceSpec]) -> None:
    """Raises InvalidInput unless every object would clearly be in at most one of the stacks."""
    if len(stacks) > STACKS_MAX:
        raise InvalidInput(f"must have at most {STACKS_MAX} stacks", path="cluster.stacks")
    for name in stacks:
        if other := stack_of(name.rpartition("-")[0], stacks):
            message = f"overlaps with the stack {other}, whose names start with {other}-"
            raise InvalidInput(message, path=f"cluster.stacks.{name}")
        if name.partition("-")[0] in _CERTIFICATE_PREFIXES:
            message = "would contain the secrets of the routes' certificates; choose another name"
            raise InvalidInput(message, path=f"cluster.stacks.{name}")
    for spec in services:
        if error := _mismatch(spec, stacks):
            raise InvalidInput(f"{spec.name}.stack {error}", path="cluster.stacks")


def _mismatch(spec: ServiceSpec, stacks: Mapping[str, StackSettings]) -> str:
    """Returns why the service's name and its `stack` would place it in different stacks."""
    by_name = stack_of(spec.name, stacks)
    if not spec.stack or spec.stack == by_name:
        return ""
    if by_name:
        return f"is {spec.stack}, but the name places the service in the stack {by_name}"
    if spec.stack in stacks:
        return f"is {spec.stack}, so the name must start with {spec.stack}-"
    return ""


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
