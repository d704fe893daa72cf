"""Refuses a request of which an older leader would apply only a part.

Protobuf drops unknown fields without an error, so the sender has to check. The client checks every
request that it sends, and a manager every request that it handles or forwards. The versions of the
objects in a request come from `state/versions.py`, which is imported only if there is such an
object. A method that an older leader lacks needs no check, because the call fails.
"""

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, NamedTuple

from google.protobuf import message_factory

from warren.api import convert, warren_pb2
from warren.model.errors import upgrade_needed
from warren.model.views import ClusterView

FIRST_RELEASE = 4
"""The command set version of 0.1.0, which every manager supports."""
FIELDS_SINCE: Mapping[tuple[str, str], int] = {
    ("ApplyNodeRequest", "lease"): 5,
    ("ApplyNodeRequest", "drain_deadline"): 5,
    ("LogsRequest", "period"): 5,
    ("LogsRequest", "run"): 5,
    ("ApplyDeclarationRequest", "prune_keys"): 6,
    ("ApplyDeclarationRequest", "forget_keys"): 6,
    ("ApplyDeclarationRequest", "lease"): 6,
    ("ApplyNodeRequest", "move_volumes"): 6,
    ("ApplyServiceRequest", "update_override"): 6,
    ("CreateTokenRequest", "controls"): 6,
    ("ExecRequest", "user"): 6,
    ("ExecRequest", "container"): 6,
    ("IssueOperatorCertificateRequest", "controls"): 6,
    ("LogsRequest", "container"): 6,
    ("RolloutActRequest", "expected_version"): 6,
    ("RunJobRequest", "expected_version"): 6,
    ("RestartServiceRequest", "exited_only"): 7,
    ("ExecStart", "env"): 7,
    ("ExecStart", "working_dir"): 7,
    ("ExecStart", "detach"): 7,
    ("RestartServiceRequest", "stack"): 7,
    ("ReleaseVolumeRequest", "copy"): 7,
    ("LogsRequest", "stack"): 7,
    ("DeleteNodeRequest", "followed_by"): 7,
    ("ApplyDeclarationRequest", "try_policies"): 7,
    ("ApplyDeclarationRequest", "spare"): 7,
    ("CreateTokenRequest", "stacks"): 7,
    ("IssueOperatorCertificateRequest", "stacks"): 7,
    ("CreateTokenRequest", "not_after"): 7,
    ("IssueOperatorCertificateRequest", "not_after"): 7,
    ("RolloutActRequest", "weight"): 7,
    **{
        (name, "fail_on"): 7
        for name, message in warren_pb2.DESCRIPTOR.message_types_by_name.items()
        if "fail_on" in message.fields_by_name
    },
}
"""The version of each field that was added to a request, unless a leader may ignore it."""

_METHODS = warren_pb2.DESCRIPTOR.services_by_name["Control"].methods_by_name


class _Newer(NamedTuple):
    """A part of a request that needs a newer version."""

    path: str
    given: Any = None
    """The request's list of given fields, if `path` is only a name in that list."""


def supported_by(cluster: ClusterView) -> int:
    """Returns the newest version that a request to this cluster may use.

    Before 0.3.0, a leader reports only its release, and itself refuses what other managers lack.
    """
    if cluster.commands_version:
        return max(cluster.commands_version, FIRST_RELEASE)
    return FIRST_RELEASE if cluster.warren.startswith("0.1.") else FIRST_RELEASE + 1


def fits(request: Any, version: int) -> bool:
    """Returns whether managers of this version understand everything in the request."""
    return next(_newer_parts(unwrapped(request), version), None) is None


def fit(request: Any, version: int) -> None:
    """Adapts the request to managers of this version, or raises FailedPrecondition.

    A newer field that is only reset to its default is removed from the given fields. The leader
    would reject its name, and no stored object can have another value.
    """
    inner = unwrapped(request)
    for path, given in list(_newer_parts(inner, version)):
        if given is None:
            raise upgrade_needed(path)
        given.remove(path)
    if inner is not request:
        request.request = inner.SerializeToString()


def unwrapped(request: Any) -> Any:
    """Returns the request that a conditional write carries as bytes, or the request itself."""
    if isinstance(request, warren_pb2.ConditionalWriteRequest) and request.method in _METHODS:
        kind = message_factory.GetMessageClass(_METHODS[request.method].input_type)
        return kind.FromString(request.request)
    return request


def _newer_parts(message: Any, version: int, path: str = "") -> Iterator[_Newer]:
    for field, value in message.ListFields():
        since = FIELDS_SINCE.get((message.DESCRIPTOR.name, field.name), 1)
        # An optional flag that is off asks for nothing, unlike an optional number that is 0.
        if value is not False and since > version:
            yield _Newer(f"{path}.{field.name}".removeprefix("."))
        schema = field.message_type or field.enum_type
        if schema and schema.file is warren_pb2.DESCRIPTOR and not isinstance(value, Mapping):
            yield from _newer_objects(message, field, version, path)


def _newer_objects(message: Any, field: Any, version: int, parent: str) -> Iterator[_Newer]:
    """Checks a field whose values are messages or members of an enum."""
    from warren.state import versions

    value = getattr(message, field.name)
    kind = _model_types().get((field.message_type or field.enum_type).name)
    start = versions.path_of(parent, field.name, value)
    for index, item in enumerate(value if field.is_repeated else (value,)):
        path = f"{start}[{index}]" if field.is_repeated else start
        if kind is not None:
            read: Any = convert.enum_member if field.enum_type else convert.from_message
            if (found := versions.first_newer(read(item, kind), version, path)) is not None:
                yield _Newer(found)
        elif field.message_type:
            yield from _newer_parts(item, version, path)
    if kind is not None and field.name == "spec":
        for name in getattr(message, "fields", ()):
            if versions.FIELDS_SINCE.get((kind, name), 1) > version:
                yield _Newer(name, message.fields)


@cache
def _model_types() -> Mapping[str, Any]:
    """Returns the classes and enums that have versions, by their name in the schema."""
    from warren.state import versions

    kinds = (
        *versions.SINCE,
        *(kind for kind, _ in versions.FIELDS_SINCE),
        *map(type, versions.VALUES_SINCE),
    )
    return {kind.__name__: kind for kind in kinds}
