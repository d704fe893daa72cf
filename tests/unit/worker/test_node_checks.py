"""Tests a worker's part of the node check. tests/hosts/node_check runs it on real drivers."""

import json
from dataclasses import replace
from datetime import timedelta

import pytest
from warren.api import convert, warren_pb2
from warren.drivers.checks.node_checks import CheckHost
from warren.drivers.runtime.protocols import ExecOutput
from warren.model.assignments import ServiceTraffic
from warren.model.errors import DriverError
from warren.model.node_checks import NodeCheckAction, NodeCheckOrder, NodeCheckReport
from warren.model.services import Port
from warren.testing.fake_balancer import FakeBalancer
from warren.worker.notify import Notifier

from tests.unit.worker.worker_kit import FakeManager, RunningWorker, an_assignment

START = NodeCheckOrder(action=NodeCheckAction.START, id="abc", timeout=timedelta(minutes=1))
END = replace(START, action=NodeCheckAction.END, passed=True)
UNLESS_UNCHANGED = replace(START, skip_unchanged=True)
WEB = ServiceTraffic(name="web", ports=(Port(target=80, published=65535),))


class Host(CheckHost):
    def command(self, function, *arguments):
        return (function,)

    def unused_port(self, ports):
        return next(iter(ports))

    async def connect(self, check_id, endpoint, timeout):
        return ""


class Balancer(FakeBalancer):
    def __init__(self):
        super().__init__()
        self.changed = Notifier()

    async def apply(self, config, services):
        self.changed.notify_all()
        return await super().apply(config, services)


class Node:
    def __init__(self, manager, worker):
        self.manager, self.worker = manager, worker

    async def ask(self, order):
        number = len(self.manager.received) + 1
        command = warren_pb2.CheckCommand(request_id=number, order=convert.to_message(order))
        await self.manager.send(warren_pb2.ManagerMessage(check=command))

        def answers(manager):
            return [each.check for each in manager.received if each.check.request_id == number]

        await self.manager.wait(answers)
        (answer,) = answers(self.manager)
        assert not answer.error
        report = convert.from_message(answer.report, NodeCheckReport)
        return {each.step.value: each.error for each in report.results}

    async def remains(self):
        worker = self.worker
        return {
            "instances": len(await worker.runtime.instances()),
            "services": len(worker.balancer.services) - 1,
            "volumes": len(list(worker.directory.rglob("node-check*"))),
            "mounts": len(worker.mounts.mounts.mounted),
        }

    async def wait_remains(self, count):
        while len(self.worker.balancer.services) - 1 != count:
            await self.worker.balancer.changed.wait()
        assert set((await self.remains()).values()) == {count}


@pytest.fixture
async def node(tmp_path):
    manager = FakeManager()
    manager.assignment = replace(an_assignment(), services={"web": WEB})
    await manager.start()
    (tmp_path / "root/etc").mkdir(parents=True)
    worker = RunningWorker(tmp_path, manager.address)
    worker.check_host, worker.balancer = Host("", tmp_path / "root"), Balancer()
    output = json.dumps({"volume": "", "virtual_ip": ""}).encode()
    worker.runtime.outputs["probe",] = ExecOutput(stdout=output, stderr=b"", exit_code=0)
    async with worker:
        await manager.wait(lambda m: any(each.HasField("carried") for each in m.received))
        yield Node(manager, worker)
    await manager.stop()


async def test_the_task_is_served_until_the_end_and_the_manager_never_hears_of_it(node):
    results = await node.ask(START)

    assert results == dict.fromkeys(["start", "volume", "virtual_ip", "published_port"], "")
    await node.wait_remains(1)
    assert node.worker.balancer.services["node-check-abc"].ports[0].published == 65534
    assert await node.ask(END) == {"cleanup": ""}
    await node.wait_remains(0)
    assert node.manager.statuses == {}


async def test_a_failed_start_is_reported_and_leaves_nothing(node):
    node.worker.runtime.fail_next("start", DriverError("no plugin ptp"))

    assert await node.ask(START) == {"start": "no plugin ptp"}
    await node.ask(END)
    await node.wait_remains(0)


async def test_a_task_that_the_leader_abandons_is_removed_before_the_next_check(node):
    await node.ask(replace(START, id="first", timeout=timedelta(milliseconds=50)))

    await node.ask(START)

    assert [each.task_id for each in await node.worker.runtime.instances()] == ["abc"]


async def test_a_host_is_skipped_only_while_it_has_passed_and_is_unchanged(node, tmp_path):
    async def runs(*, passes):
        ran = bool(await node.ask(UNLESS_UNCHANGED))
        await node.ask(replace(END, passed=passes))
        return ran

    assert [await runs(passes=each) for each in (False, True, True)] == [True, True, False]
    (tmp_path / "root/etc/nftables.conf").touch()
    assert [await runs(passes=True) for _ in range(2)] == [True, False]
    await node.ask(START)
    await node.ask(replace(END, passed=False))
    assert await runs(passes=True)
