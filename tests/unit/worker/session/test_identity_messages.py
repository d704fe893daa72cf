"""Tests that a worker requests, receives and reports identities on its session."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

from warren.api import warren_pb2
from warren.model.identities import IdentitySettings
from warren.model.tasks import TaskState
from warren.pki import identity_certificates

from tests.unit.worker.worker_kit import FakeManager, RunningWorker, a_task, an_assignment


def messages(manager: FakeManager, kind: str) -> list[warren_pb2.WorkerMessage]:
    return [each for each in manager.received if each.WhichOneof("message") == kind]


async def issue(manager: FakeManager, request: warren_pb2.IdentityRequest) -> str:
    now = datetime.now(UTC)
    ca = identity_certificates.create_ca("c1", now)
    certificate = identity_certificates.IdentitySigner(ca).sign(
        request.public_key, service="web", dns_names=(), now=now, lifetime=timedelta(days=7)
    )
    trust = warren_pb2.IdentityTrust(step=3, certificates=ca.certificate, signer="ab")
    issued = warren_pb2.IssuedIdentity(
        task_id=request.task_id, public_key=request.public_key, certificate=certificate
    )
    await manager.send(warren_pb2.ManagerMessage(identity_trust=trust))
    await manager.send(
        warren_pb2.ManagerMessage(identities=warren_pb2.IssuedIdentities(identities=[issued]))
    )
    return certificate


async def test_only_the_public_key_leaves_the_node(tmp_path: Path) -> None:
    task = replace(a_task(), template=replace(a_task().template, identity=IdentitySettings()))
    manager = FakeManager()
    await manager.start()
    manager.assignment = an_assignment(task, a_task(2), managers=(manager.address,))
    try:
        async with RunningWorker(tmp_path, manager.address) as host:
            await manager.wait(lambda m: bool(messages(m, "identity_requests")))
            (request,) = messages(manager, "identity_requests")[0].identity_requests.requests

            certificate = await issue(manager, request)

            await manager.wait_states({task.id: TaskState.RUNNING})
            await manager.wait(lambda m: any(e.identity_report.identities for e in m.received))
    finally:
        await manager.stop()

    report = messages(manager, "identity_report")[-1].identity_report
    assert (report.step, [each.task_id for each in report.identities]) == (3, [task.id])
    assert host.files.identities[task.id].identity.certificate == certificate
    assert "PRIVATE KEY" not in str(manager.received)
