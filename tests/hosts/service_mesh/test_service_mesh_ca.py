"""Tests who gets a certificate from the identity CA, what it is good for, and the CA's rotation."""

import json
import shlex
from contextlib import contextmanager

import grpc
import pytest
from cryptography import x509
from warren.api import channels, convert, warren_pb2, warren_pb2_grpc
from warren.client.client import connect
from warren.model.errors import WarrenError
from warren.model.identities import DIRECTORY
from warren.model.identity_ca import IdentityCaPhase, IdentityState

from tests.harness.commands import run
from tests.harness.shared import FLEET, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support import identities
from tests.hosts.support.service_mesh import (
    a_callee,
    a_caller,
    call,
    deployed,
    on_node,
    ready_tasks,
)
from tests.hosts.support.tasks import run_in_task, wait_connected
from tests.unit.manager.identity_kit import a_public_key

API, WEB = "ca-api", "ca-web"
URL = f"http://{API}:8080/"
REQUEST_ON_A_SESSION = """
import asyncio, json, pathlib, sys
from warren.api import channels, warren_pb2, warren_pb2_grpc
from warren.worker import certificates

async def main(leader, *messages):
    credentials = certificates.files(pathlib.Path("/var/lib/warren")).channel_credentials()
    async with channels.for_worker(leader, credentials) as channel:
        session = warren_pb2_grpc.DispatcherStub(channel).Session(timeout=20)
        for message in messages:
            await session.write(warren_pb2.WorkerMessage.FromString(bytes.fromhex(message)))
        errors = {}
        while len(errors) < 2:
            errors |= {e.task_id: e.error for e in (await session.read()).identities.identities}
        print(json.dumps(errors))

asyncio.run(main(*sys.argv[1:]))
"""


@pytest.fixture(scope="module", autouse=True)
def services():
    with (
        connect(context=FLEET) as client,
        deployed(
            client,
            a_callee(API, WEB, placement=on_node("w1")),
            a_caller(WEB, placement=on_node("w2")),
        ),
    ):
        yield


@contextmanager
def stopped_worker(client, node, service):
    on_host(node, "systemctl stop warren-worker")
    try:
        yield
    finally:
        on_host(node, "systemctl start warren-worker")
        wait_connected(client, service)


def test_the_certificate_of_a_service_named_manager_opens_nothing_at_the_api(client, addresses):
    with deployed(client, a_caller("manager", proxy=False, identity=True)):
        certificate, key = (
            run_in_task(client, "manager", f"cat {DIRECTORY}/{name}.pem").encode()
            for name in ("cert", "key")
        )
    user = client.connection.credentials
    cluster_ca = user.ca_cert.encode()

    def get_cluster(manager, key, certificate):
        credentials = grpc.ssl_channel_credentials(cluster_ca, key, certificate)
        with channels.for_user(f"{addresses[manager]}:7443", credentials) as channel:
            request = warren_pb2.GetClusterRequest(stale=True)
            return warren_pb2_grpc.ControlStub(channel).GetCluster(request, timeout=10)

    for manager in identities.MANAGERS:
        assert get_cluster(manager, user.client_key.encode(), user.client_cert.encode()).id
        with pytest.raises(grpc.RpcError) as refused:
            get_cluster(manager, key, certificate)
        assert refused.value.code() is grpc.StatusCode.UNAVAILABLE
    with pytest.raises(ValueError, match="issuer"):  # No client takes the task for a manager.
        x509.load_pem_x509_certificate(certificate).verify_directly_issued_by(
            x509.load_pem_x509_certificate(cluster_ca)
        )


def test_a_worker_gets_no_certificate_for_the_task_of_another_node(client, addresses):
    (own,), (foreign,) = ready_tasks(client, WEB), ready_tasks(client, API)
    description = convert.to_message(client.get_node("w2").node.description)
    requests = [{"task_id": task.id, "public_key": a_public_key()} for task in (own, foreign)]
    messages = (
        warren_pb2.WorkerMessage(hello={"description": description}),
        warren_pb2.WorkerMessage(identity_requests={"requests": requests}),
    )
    leader = f"{addresses[client.get_cluster().leader]}:7443"
    command = ["/opt/warren/venv/bin/python", "-c", REQUEST_ON_A_SESSION, leader]
    command += [each.SerializeToString().hex() for each in messages]

    with stopped_worker(client, "w2", WEB):
        errors = json.loads(on_host("w2", shlex.join(command)))

    assert errors == {own.id: "", foreign.id: "the task is not assigned to this node"}


def test_a_rotation_waits_for_a_stopped_worker_and_continues_under_a_new_leader(client):
    before, tasks = client.get_identity_ca(), ready_tasks(client, API)

    def status():
        try:
            view = client.get_identity_ca()
        except WarrenError:
            return None
        return view.phase, view.nodes_left

    with stopped_worker(client, "w1", API):
        assert client.rotate_identity_ca()
        wait_until(lambda: status() == (IdentityCaPhase.TRUST, ("w1",)), seconds=10)
        during = call(client, f"{WEB}.1", URL, "--new", count=5)
        # Waiting for the manager's start could keep the worker away until its node is down.
        restart = "systemctl stop warren-manager && systemctl start --no-block warren-manager"
        on_host(client.get_cluster().leader, restart)
    wait_until(lambda: status() == (IdentityCaPhase.STABLE, ()), seconds=60)

    after = client.get_identity_ca()
    assert before.certificates not in after.certificates
    assert during["callers"] == call(client, f"{WEB}.1", URL, count=5)["callers"] == {WEB: 5}
    assert [task.id for task in ready_tasks(client, API)] == [task.id for task in tasks]


def test_the_playbook_rotates_only_the_identity_ca_without_a_failed_request(client, playbook):
    before, cluster_ca = identities.ca_certificates(), client.get_cluster().ca_digest
    load = f"python3 -m load {URL} --rate 50 --new > /tmp/report 2>&1 & echo $! > /tmp/pid"
    run_in_task(client, WEB, load)

    checked = playbook("rotate-ca.yml", "-e", "warren_ca_kind=identity", "--check")
    unchanged = identities.ca_certificates()
    played = playbook("rotate-ca.yml", "-e", "warren_ca_kind=identity")

    stop = "kill $(cat /tmp/pid); while [ ! -s /tmp/report ]; do sleep 0.1; done; cat /tmp/report"
    report = json.loads(run_in_task(client, WEB, stop))
    assert "the identity CA would be rotated" in checked.stdout, checked.stdout
    assert "the identity CA was rotated" in played.stdout, played.stdout
    assert (report["first_failures"], report["callers"]) == ([], {WEB: report["sent"]})
    assert unchanged == before
    assert before not in identities.ca_certificates()
    assert client.get_cluster().ca_digest == cluster_ca
    (identity,) = client.list_identities(API)
    assert identity.state is IdentityState.VALID
    assert identity.issued_at >= client.get_identity_ca().created_at
    assert f"{API}.1" in run("warren", "--context", FLEET, "identity", "ls").stdout
