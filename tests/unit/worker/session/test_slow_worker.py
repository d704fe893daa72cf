"""A worker that reads slower than the cluster changes stays only a few messages behind."""

from dataclasses import dataclass

import grpc
import pytest
from warren.api import channels, convert, duplex, warren_pb2, warren_pb2_grpc
from warren.bootstrap import node_files
from warren.model.services import Port
from warren.testing.builders import a_spec

from tests.unit.manager.manager_kit import PORTS, RunningManager, an_address, running_manager

CHANGES = 40
FEW = 15


@dataclass
class Behind:
    manager: RunningManager
    session: grpc.aio.StreamStreamCall
    skipped: int = 0

    async def read_until(self, is_wanted):
        while not is_wanted(await self.session.read()):
            self.skipped += 1


@pytest.fixture
async def behind():
    """A session that has read nothing while services were created one after another."""
    async with running_manager(an_address(), PORTS) as manager:
        own = node_files.read_credentials(manager.context.config)
        pems = (own.ca_certificate, own.key, own.certificate)
        tls = grpc.ssl_channel_credentials(*(pem.encode() for pem in pems))
        async with channels.for_session(f"{an_address()}:{PORTS[0]}", tls) as channel:
            session = warren_pb2_grpc.DispatcherStub(channel).Session(timeout=60)
            duplex.keep_status(session)
            await session.write(warren_pb2.WorkerMessage(hello=warren_pb2.Hello(incremental=True)))
            await session.write(warren_pb2.WorkerMessage(status=warren_pb2.StatusReport()))
            worker = Behind(manager, session)
            await worker.read_until(lambda message: message.HasField("assignment"))
            control = warren_pb2_grpc.ControlStub(manager.channel)
            for number in range(CHANGES):
                spec = a_spec(name=f"web-{number}", replicas=0, ports=(Port(target=80),))
                request = warren_pb2.ApplyServiceRequest(
                    spec=convert.to_message(spec), fields=("image", "replicas", "ports")
                )
                await control.ApplyService(request)
            yield worker
            session.cancel()


async def test_it_gets_the_changes_that_it_missed_in_one_message(behind):
    last = f"web-{CHANGES - 1}"

    await behind.read_until(lambda m: last in (each.name for each in m.delta.services))

    assert behind.skipped < FEW


async def test_a_response_does_not_wait_for_all_changes(behind):
    await behind.session.write(warren_pb2.WorkerMessage(heartbeat=warren_pb2.Heartbeat()))

    await behind.read_until(lambda message: message.HasField("heard"))

    assert behind.skipped < FEW


async def test_it_soon_learns_that_the_leader_has_changed(behind):
    behind.manager.log.follow(None)

    with pytest.raises(grpc.aio.AioRpcError) as ended:
        await behind.read_until(lambda message: message is grpc.aio.EOF)

    assert ended.value.code() is grpc.StatusCode.UNAVAILABLE
    assert behind.skipped < FEW
