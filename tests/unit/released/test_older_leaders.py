"""The managers of earlier releases drop no part of a request, and the tables of versions are true.

The cases are generated from the tables and the schema, so a new row needs no new test.
"""

import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest
from google.protobuf import message_factory
from google.protobuf.descriptor import Descriptor, FieldDescriptor
from warren.api import convert, request_versions, warren_pb2
from warren.model import declarations, manifest
from warren.model.declarations import Ownership
from warren.model.errors import FailedPrecondition, WarrenError
from warren.state import commands, versions

from tests.unit.released import managers
from tests.unit.released.managers import ReleasedManager

assert commands.Transaction in versions.SINCE, "importing the commands adds their rows"

REFUSAL = "not all managers have been upgraded yet; run upgrade.yml"
METHODS = warren_pb2.DESCRIPTOR.services_by_name["Control"].methods
TYPES = {kind.__name__: since for kind, since in versions.SINCE.items()}
FIELDS = {
    **{(kind.__name__, name): since for (kind, name), since in versions.FIELDS_SINCE.items()},
    **request_versions.FIELDS_SINCE,
}
VALUES = {
    convert.enum_prefix(type(member).__name__) + member.name: since
    for member, since in versions.VALUES_SINCE.items()
}
MAY_BE_IGNORED = {
    # The response is only larger, or the client filters it.
    *("summary", "page_size", "page_token", "EventsRequest.kinds", "LogsRequest.notices"),
    *("MeasureMeshRequest.nodes", "MeasureMeshRequest.among"),
    "ExecStart.accepts_compressed",
    # Only a node that has offered it gets compressed input, which leaders relay unchanged.
    "ExecInput.compressed",
    # The dry run fails instead of assuming that an object exists.
    *("foresee", "foreseen"),
    # These come with a method that the leader lacks too.
    *("ExecStart.user", "ExecStart.copy", "ExecStart.upload", "ExecStart.port"),
    # `compose up` says that the settings of such an image are unknown.
    "ImageContent.settings",
    # An operator gets a certificate for one year. The other roles have versions.
    *("IssueOperatorCertificateRequest.role", "IssueOperatorCertificateRequest.valid"),
}
"""The fields that need no row, because it does no harm if an older leader drops them."""

SAMPLES = {
    FieldDescriptor.TYPE_STRING: "x",
    FieldDescriptor.TYPE_BYTES: b"x",
    FieldDescriptor.TYPE_BOOL: True,
}

Route = tuple[FieldDescriptor, ...]
"""The fields that lead from a message to a value."""


@pytest.fixture(scope="module", params=managers.VERSIONS)
def leader(request, tmp_path_factory) -> Iterator[ReleasedManager]:
    with managers.running(request.param, tmp_path_factory.mktemp("old")) as manager:
        yield manager


def inner_of(field: FieldDescriptor) -> Descriptor | None:
    """Returns the message of Warren's schema that a field holds, also as the values of a map."""
    inner = field.message_type
    if inner is not None and inner.GetOptions().map_entry:
        inner = inner.fields_by_name["value"].message_type
    return inner if inner is not None and inner.file is warren_pb2.DESCRIPTOR else None


def routes(message: Descriptor, before: Route = ()) -> Iterator[Route]:
    """Yields the route to every field in a message, at any depth."""
    for field in message.fields:
        yield (route := (*before, field))
        inner = inner_of(field)
        if inner is not None and all(inner is not each.containing_type for each in route):
            yield from routes(inner, route)


def since(field: FieldDescriptor) -> int:
    """Returns the version of a field, which is at least that of the type of its value."""
    inner = inner_of(field)
    own = FIELDS.get((field.containing_type.name, field.name), 1)
    return max(own, TYPES.get(inner.name, 1) if inner else 1)


def names_in(leader: ReleasedManager) -> set[Any]:
    """Returns the release's messages, fields and enum values, in the form of the tables' keys."""
    messages, enums = leader.schema.message_type, leader.schema.enum_type
    return {
        *(each.name for each in messages),
        *((each.name, field.name) for each in messages for field in each.field),
        *(value.name for each in enums for value in each.value),
    }


@dataclass(frozen=True)
class Case:
    """A request that uses one row."""

    method: Any
    route: Route
    value: str = ""
    """The enum value at the end of the route, if that is the row."""

    def __str__(self) -> str:
        return f"{self.method.name} {'.'.join(each.name for each in self.route)} {self.value}"

    def request(self) -> Any:
        message = request = message_factory.GetMessageClass(self.method.input_type)()
        for field in self.route[:-1]:
            message = enter(message, field)
        fill(message, self.route[-1], self.value)
        if hasattr(request, "dry_run"):
            request.dry_run = True
        return request

    def first_newer(self, version: int) -> str:
        """Returns the key that a refusal must name, or "" if the version supports the request."""
        newer = [each for each in self.route if since(each) > version]
        newer += self.route[-1:] if VALUES.get(self.value, 1) > version else ()
        return "" if not newer else "x" if newer[0].name == "spec" else newer[0].name.rstrip("_")


def enter(message: Any, field: FieldDescriptor) -> Any:
    """Adds a message to a field, and returns it."""
    inner = getattr(message, field.name)
    inner = inner.add() if field.is_repeated else inner
    inner.SetInParent()
    if field.name == "spec":
        inner.name = "x"
    return inner


def fill(message: Any, field: FieldDescriptor, enum_value: str = "") -> None:
    """Gives a field a value that is not its default, and that is no newer than the field."""
    if field.message_type is None:
        if field.enum_type is not None:
            old = [each for each in field.enum_type.values if each.name not in VALUES]
            named = field.enum_type.values_by_name.get(enum_value)
            value = named.number if named else max(each.number for each in old)
        else:
            value = SAMPLES.get(field.type, 1)
        if field.is_repeated:
            getattr(message, field.name).append(value)
        else:
            setattr(message, field.name, value)
    elif field.message_type.GetOptions().map_entry:
        kind = field.message_type.fields_by_name["value"].type
        if kind == field.TYPE_MESSAGE:
            getattr(message, field.name).get_or_create("x")
        else:
            getattr(message, field.name)["x"] = "x" if kind == field.TYPE_STRING else 1
    else:
        inner = enter(message, field)
        fill(inner, next(each for each in inner.DESCRIPTOR.fields if since(each) <= since(field)))


def cases() -> Iterator[Case]:
    """Yields a case for each place in a request that a row applies to."""
    for method in METHODS:
        for route in () if method.client_streaming else routes(method.input_type):
            last = route[-1]
            if since(last) > 1:
                yield Case(method, route)
            values = last.enum_type.values if last.enum_type else ()
            yield from (Case(method, route, each.name) for each in values if each.name in VALUES)


def error_of(leader: ReleasedManager, case: Case) -> str:
    try:
        if case.method.server_streaming:
            list(leader.client._stream(case.method.name, case.request(), 60))
        else:
            leader.client._call(case.method.name, case.request())
    except WarrenError as error:
        return str(error)
    return ""


def test_a_request_is_refused_if_and_only_if_the_leader_lacks_one_of_its_rows(leader):
    wrong, refused = {}, 0

    for case in cases():
        key, error = case.first_newer(leader.version), error_of(leader, case)
        named = error.removesuffix(f": {REFUSAL}") if "upgraded" in error else ""
        refused += bool(named)
        if named.rpartition(".")[2].partition("[")[0] != key:
            wrong[str(case)] = (key, error)

    assert wrong == {}
    assert refused


def test_every_row_has_the_version_of_the_release_that_introduced_it(leader):
    known = names_in(leader)
    rows: dict[Any, int] = {**TYPES, **FIELDS, **VALUES}

    wrong = {row: v for row, v in rows.items() if (v <= leader.version) != (row in known)}

    assert wrong == {}


def test_everything_that_the_release_would_drop_has_a_row(leader):
    known = names_in(leader)
    methods = {method.name for service in leader.schema.service for method in service.method}
    roots = [each.input_type for each in METHODS if each.name in methods]

    missing = set()
    for root in (*roots, warren_pb2.Command.DESCRIPTOR, warren_pb2.ClusterState.DESCRIPTOR):
        for route in routes(root):
            names = [f"{each.containing_type.name}.{each.name}" for each in route]
            if MAY_BE_IGNORED & {*names, route[0].name, route[-1].name}:
                continue
            if any(since(each) > leader.version for each in route):
                continue
            last = route[-1]
            if (last.containing_type.name, last.name) not in known and not is_section(
                last, leader.version
            ):
                missing.add(names[-1])
            values = last.enum_type.values if last.enum_type else ()
            missing |= {each.name for each in values if each.number} - known - VALUES.keys()

    assert missing == set()


def is_section(field: FieldDescriptor, version: int) -> bool:
    """Returns whether the field belongs to a request whose whole spec is newer than the version."""
    requests = filter(None, (inner_of(field), field.containing_type))
    specs = filter(None, (each.fields_by_name.get("spec") for each in requests))
    return any(since(each) > version for each in specs)


GUARDED = {
    "name": "web",
    "image": "web:1",
    "ports": [{"target": 80}],
    "routes": [{"host": "a.example", "tls": "off", "forward_auth": {"service": "web", "port": 80}}],
}


@pytest.mark.parametrize("dry_run", [True, False])
def test_a_route_is_never_stored_without_its_forward_auth(leader, dry_run):
    declaration = declarations.parse({"services": [GUARDED]}, lambda _: b"")
    path = {4: "web.routes", 5: "web.routes[0].forward_auth"}.get(leader.version)

    try:
        applied = leader.client.apply_declaration(declaration, Ownership(), dry_run=dry_run)
    except FailedPrecondition as error:
        assert str(error) == f"{path}: {REFUSAL}"  # noqa: PT017 - only some releases refuse it
        assert "web" not in [each.service.spec.name for each in leader.client.list_services()]
    else:
        assert applied.services[0].after.routes == declaration.services[0].spec.routes


def test_resetting_newer_keys_to_their_defaults_needs_no_upgrade(leader):
    spec, _ = manifest.parse_service({"name": "plain", "image": "web:1"})
    every = [each.name for each in warren_pb2.ServiceSpec.DESCRIPTOR.fields]

    assert leader.client.apply_service(spec, every, dry_run=True).after == spec


def test_a_client_does_not_import_the_commands_and_a_read_not_even_the_tables():
    program = (
        "import sys\n"
        "from warren.client.client import request_versions as gate, warren_pb2 as api\n"
        "gate.fits(api.ListServicesRequest(summary=True), 4)\n"
        "assert 'warren.state.versions' not in sys.modules\n"
        "assert not gate.fits(api.ApplyServiceRequest(spec={'init': True}), 4)\n"
        "assert 'warren.state.commands' not in sys.modules\n"
    )

    subprocess.run([sys.executable, "-c", program], check=True)
