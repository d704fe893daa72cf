"""Calls every API method with another stack's objects: at the leader, a follower and over REST.

The requests are derived from the schema, and not from the rules that they test. None of them may
change the other stack, show its names or values, or start a command in its tasks.
"""

import json
import re
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from itertools import product
from pathlib import Path
from urllib.parse import quote

import grpc
import pytest
import requests
from google.protobuf import message_factory
from warren.api import warren_pb2
from warren.api.methods import DEPLOYER, METHODS, PLANNER, VIEWER
from warren.client import Client, issuing
from warren.client.connection import Connection, Credentials
from warren.manager import request_rules
from warren.model.accesses import AccessRole
from warren.model.declarations import Ownership
from warren.model.errors import PermissionDenied
from warren.model.nodes import NodeRole, NodeSpec

from tests.contract.support.manager_processes import Host, form_cluster, hosts, members, wait_until
from tests.contract.support.worker_threads import a_worker
from tests.harness.stacks import PAY, PRIVATE, STACKS, apply, objects_of
from tests.terraform.gateway import PORT, Gateway

DAY = timedelta(days=1)
WHOLE_CLUSTER = """
GetAdmissionPolicy ListAdmissionPolicies GetCustomResourceDefinition ListCustomResourceDefinitions
GetCustomResource ListCustomResources ApplyCustomResource DeleteCustomResource WatchCustomResources
SetCustomResourceStatus FinishCustomResourceDeletion GetRanking ListRankings ApplyRanking
DeleteRanking GetPeering ListPeerings ApplyImport DeleteImport GetSecretKeys ListImages MeasureMesh
GetStore ListJoinTokens ListAccesses OrderCertificates ReadAudit PlanOutage
"""
"""The methods of a deployer that a credential with stacks cannot call at all."""
TEXT_FIELDS = ("reason", "key", "holder", "job", "page_token", "csr", "user", "container")
"""The fields that name no object."""
TARGET = re.compile(r'\b(?:name|services?|task|stack|route|volume|owner|repositories): "(.*)"')
"""Finds the objects that a request acts on, in its text form."""
LOOKUPS = ("GetNode", "GetPushedImage")
"""The methods that answer with NotFound instead of a denial."""
CONTROL = [each for each in METHODS if each.service == "Control"]
SCHEMA = warren_pb2.DESCRIPTOR.services_by_name["Control"].methods_by_name
STUCK = {
    "name": "pay-stuck",
    "image": "a:1",
    "placement": {"constraints": ["node.name == none"]},
    "ports": [{"target": 80}],
    "routes": [{"host": "pay.apps.example"}],
}
"""A service that has problems, and a certificate."""
OTHER = re.compile(r"\bpay\b")


@dataclass(frozen=True)
class Cluster:
    managers: list[Host]
    operator: Client
    gateway: Gateway

    def names(self):
        """Returns the ways to name an object of the stack pay."""
        task = self.operator.get_service("pay-x").tasks[0]
        return "pay", "pay-x", "pay-job", "pay-x.1", task.id

    def outside(self):
        """Returns everything that the stack shop must not change."""
        client, cluster = self.operator, self.operator.get_cluster()
        found = (
            *(each.service for each in client.list_services()),
            *client.list_routes(),
            *client.list_secrets(),
            *client.list_configs(),
            *(each.volume for each in client.list_volumes(usage=False)),
        )
        return (
            [each for each in found if not each.spec.name.startswith("shop-")],
            [(task.id, task.desired) for task in client.get_service("pay-x").tasks],
            [each.lease for each in client.list_leases() if not each.lease.name.startswith("shop")],
            (cluster.version, [each.node.version for each in client.list_nodes()]),
        )

    def context(self, role):
        return issuing.issue(self.operator, "ci", role=role, valid=DAY, stacks=["shop"])

    def endpoint(self, number):
        return f"{self.managers[number].address}:{self.managers[number].spec.api_port}"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    directory: Path = tmp_path_factory.mktemp("stacks")
    with hosts(directory, 2) as made:
        for host in made:
            host.node = NodeSpec(name=host.name, roles=(NodeRole.MANAGER,))
        leader = form_cluster(made)
        wait_until(lambda: members(made[1].cluster()) == ["m1", "m2"], "two members")
        with a_worker(Host(directory, 3), leader), leader.client() as client:
            apply(client, Ownership(owner="pay"), cluster={"stacks": STACKS}, **PAY)
            apply(client, services=[STUCK])
            apply(client, **objects_of("shop", "own"))
            client.run_job("pay-job")
            client.take_lease("pay-x", valid=DAY)
            for name in ("pay-x", "shop-x"):
                wait_until(lambda n=name: client.get_service(n).status.running, "the task runs")
            wait_until(lambda: client.get_run("pay-job").running, "the job runs")
            ca = directory / "ca.pem"
            ca.write_text(issuing.issue(client, "ca", role=AccessRole.VIEWER, valid=DAY).ca_cert)
            gateway = Gateway.enable(client, [made[1].address], ca)
            yield Cluster(made, client, gateway)


def paths_in(schema, depth=0):
    """Yields the paths of the text fields that may name an object. A spec has only its name."""
    for field in schema.fields:
        inner = field.message_type
        if field.type == field.TYPE_STRING and field.name not in (*TEXT_FIELDS, "fields"):
            if field.name == "name" or not schema.name.endswith(("Spec", "Route")):
                yield (field.name,)
        elif inner and inner.file is schema.file and depth < 2 and not inner.GetOptions().map_entry:
            yield from ((field.name, *each) for each in paths_in(inner, depth + 1))


def put(message, path, value):
    name, *rest = path
    found = getattr(message, name)
    is_list = message.DESCRIPTOR.fields_by_name[name].is_repeated
    if rest:
        put((found[0] if found else found.add()) if is_list else found, rest, value)
    elif is_list:
        found.append(value)
    else:
        setattr(message, name, value)


def requests_for(name, names):
    """Yields an empty request, and one for each field with each name.

    Another form of each names the caller's own object too, which must not vouch for the rest.
    """
    kind = message_factory.GetMessageClass(SCHEMA[name].input_type)
    paths = list(paths_in(kind.DESCRIPTOR))
    yield kind()
    for path, value, with_own in product(paths, names, (False, True)):
        request = kind()
        own = next((each for each in paths if each != path), None)
        if with_own and (own is None or name.startswith("Delete")):
            continue
        if with_own:
            put(request, own, "shop-none")
        put(request, path, value)
        command = getattr(getattr(request, "start", request), "command", None)
        if command is not None:
            command.append("env")
        yield request
    for method in CONTROL if name == "ConditionalWrite" else ():
        if method.name.startswith(("Apply", "Delete")) and method.name != "ApplyDeclaration":
            for inner in requests_for(method.name, names[1:2]):
                yield kind(method=method.name, request=inner.SerializeToString(), take_over=True)


def names_one_of(request, names):
    """Returns whether the request acts on one of these objects, and does not only mention it."""
    text = re.sub(r"(foreseen|spare|content|upload) {[^}]*}", "", str(request))
    return not set(TARGET.findall(text)).isdisjoint(names)


def call(channel, method, request):
    """Returns the status, and what the call has shown."""
    data, shown = request.SerializeToString(), b""
    if SCHEMA[method.name].client_streaming:
        answers = channel.stream_stream(method.path)(iter([data]), timeout=20)
    else:
        answers = channel.unary_stream(method.path)(data, timeout=20)
    with suppress(grpc.RpcError):
        for each in answers:
            shown += each
    return answers.code(), answers.details() or "", shown


def channel_to(endpoint, context):
    pems = (context.ca_cert, context.client_key, context.client_cert)
    tls = grpc.ssl_channel_credentials(*(each.encode() for each in pems))
    options = (("grpc.ssl_target_name_override", "manager.warren"), ("grpc.enable_http_proxy", 0))
    return grpc.secure_channel(endpoint, tls, options)


def test_every_method_of_the_roles_has_a_rule_or_is_known_to_be_unavailable():
    reachable = {
        each.name
        for each in METHODS
        if each.callers & {DEPLOYER, PLANNER, VIEWER} or each.enters_tasks
    }

    assert sorted([*request_rules.RULES, *WHOLE_CLUSTER.split()]) == sorted(reachable)


@pytest.mark.parametrize(
    ("role", "manager"),
    [(AccessRole.DEPLOYER, 0), (AccessRole.DEPLOYER, 1), (AccessRole.PLANNER, 1)],
)
def test_no_method_reaches_another_stack(cluster, role, manager):
    before, names, wrong, succeeded = cluster.outside(), cluster.names(), [], set()

    with channel_to(cluster.endpoint(manager), cluster.context(role)) as channel:
        for method in CONTROL:
            for request in requests_for(method.name, names):
                code, details, shown = call(channel, method, request)
                is_broken = code in (grpc.StatusCode.INTERNAL, grpc.StatusCode.DEADLINE_EXCEEDED)
                is_shown = re.search(rb"pay[-.]|" + PRIVATE.encode(), shown)
                is_denied = code is grpc.StatusCode.PERMISSION_DENIED or method.name in LOOKUPS
                is_open = names_one_of(request, names) and not is_denied
                if is_broken or is_shown or is_open or PRIVATE in details:
                    wrong.append(f"{method.name} {request}: {code} {details} {shown[:200]}")
                if code is grpc.StatusCode.OK:
                    succeeded.add(method.name)

    assert wrong == []
    assert cluster.outside() == before
    assert succeeded >= {"ListServices", "ListProblems", "Events", "GetCluster", "MeasureUsage"}
    assert succeeded.isdisjoint(WHOLE_CLUSTER.split())
    assert succeeded.isdisjoint(each.name for each in CONTROL if each.enters_tasks)


def test_a_planner_can_change_nothing_even_without_stacks(cluster):
    before = cluster.outside()
    planner = issuing.issue(cluster.operator, "pr", role=AccessRole.PLANNER, valid=DAY)
    wrong, planned = [], set()

    with channel_to(cluster.endpoint(1), planner) as channel:
        for method in (each for each in CONTROL if each.changes and each.name != "RenewAccess"):
            for request in requests_for(method.name, ["pay-x", "pay-job"]):
                if call(channel, method, request)[0] is not grpc.StatusCode.PERMISSION_DENIED:
                    wrong.append(f"{method.name} {request}")
                if hasattr(request, "dry_run"):
                    request.dry_run = True
                    if call(channel, method, request)[0] is grpc.StatusCode.OK:
                        planned.add(method.name)

    assert wrong == []
    assert planned >= {"ApplyDeclaration", "DeleteService", "RunJob", "DeleteVolume", "StopService"}
    assert cluster.outside() == before


@pytest.fixture
def rest(cluster):
    """Returns a function that sends a request to the follower, as a deployer of the stack shop."""
    token = cluster.operator.create_token(
        "ci", role=AccessRole.DEPLOYER, valid=DAY, stacks=["shop"]
    )
    with requests.Session() as session:
        session.trust_env, session.verify = False, str(cluster.gateway.ca)
        session.headers["authorization"] = f"Bearer {token.text}"
        base = f"https://{cluster.managers[1].address}:{PORT}/api/v1"
        yield lambda verb, path, **more: session.request(verb, base + path, timeout=30, **more)


def test_no_rest_route_reaches_another_stack(cluster, rest):
    before, wrong, succeeded = cluster.outside(), [], set()
    paths = {**rest("GET", "/openapi.json").json()["paths"], "/past-events": {"get": {}}}
    bodies = ({}, {"command": ["env"]}, {"image": "other:1"}, {"value": "other"})

    for (path, verbs), name in product(paths.items(), cluster.names()):
        url = re.sub(r"{\w+}", quote(name), path.removeprefix("/api/v1"))
        for verb in verbs if url != "/events" else ():
            for body in bodies if verb in ("post", "put", "patch") else (None,):
                answer = rest(verb.upper(), url, json=body)
                is_shown = answer.ok and url != "/openapi.json" and OTHER.search(answer.text)
                if is_shown or PRIVATE in answer.text or answer.status_code == 500:
                    wrong.append(f"{verb} {url}: {answer.status_code} {answer.text[:300]}")
                if answer.ok:
                    succeeded.add(url)

    assert wrong == []
    assert cluster.outside() == before
    assert succeeded >= {"/services", "/tasks", "/stacks", "/problems", "/past-events", "/nodes"}
    assert OTHER.search(json.dumps(cluster.gateway.ask("GET", "/problems")))


def test_the_event_stream_has_only_its_own_changes(cluster, rest):
    with rest("GET", "/events", stream=True) as stream:
        lines = stream.iter_lines(chunk_size=1, decode_unicode=True)
        next(lines)
        for name in ("pay-new", "shop-new"):
            apply(cluster.operator, services=[{"name": name, "image": "a:1", "replicas": 0}])
        seen = []
        while not seen or '"shop-new"]' not in seen[-1]:
            seen.append(next(lines))

    assert not OTHER.search("\n".join(seen))
    assert any("service_created" in line for line in seen)


def test_only_a_deployer_with_stacks_runs_commands_in_them(cluster):
    def run(context):
        pems = {key: getattr(context, key) for key in ("ca_cert", "client_cert", "client_key")}
        connection = Connection(
            endpoints=(cluster.endpoint(1),), credentials=Credentials(**pems), source="test"
        )
        with Client(connection) as client:
            return b"".join(each.data for each in client.run("shop-x", ["echo", "hello"]))

    assert run(cluster.context(AccessRole.DEPLOYER)) == b"hello\n"
    for role, stacks in ((DEPLOYER, ()), (PLANNER, ("shop",)), (VIEWER, ("shop",))):
        context = issuing.issue(
            cluster.operator, "u", role=AccessRole(role), valid=DAY, stacks=stacks
        )
        with pytest.raises(PermissionDenied, match="requires the role manager or operator"):
            run(context)
