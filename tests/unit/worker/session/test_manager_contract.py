"""The scripted manager of the worker's tests follows the same session protocol as a real one."""

from dataclasses import dataclass

import grpc
import pytest
from warren.api import channels, status, warren_pb2, warren_pb2_grpc
from warren.bootstrap import node_files

from tests.unit.manager.manager_kit import PORTS, an_address, running_manager
from tests.unit.worker.worker_kit import FakeManager


@dataclass
class Connection:
    address: str
    channel: grpc.aio.Channel


@pytest.fixture(params=["fake", "real"])
async def manager(request):
    if request.param == "fake":
        fake = FakeManager()
        await fake.start()
        async with grpc.aio.insecure_channel(fake.address) as channel:
            yield Connection(fake.address, channel)
        await fake.stop()
        return
    async with running_manager(an_address(), PORTS) as real:
        own = node_files.read_credentials(real.context.config)
        pems = (own.ca_certificate, own.key, own.certificate)
        tls = grpc.ssl_channel_credentials(*(pem.encode() for pem in pems))
        address = f"{an_address()}:{PORTS[0]}"
        async with channels.for_session(address, tls) as channel:
            yield Connection(address, channel)


@pytest.fixture
async def session(manager):
    call = warren_pb2_grpc.DispatcherStub(manager.channel).Session(timeout=30)
    await call.write(warren_pb2.WorkerMessage(hello=warren_pb2.Hello()))
    yield call
    call.cancel()


async def kinds_until(session, wanted):
    kinds = []
    while wanted not in kinds:
        kinds.append((await session.read()).WhichOneof("message"))
    return kinds


async def ping(session):
    """Returns the kinds of the messages that arrive until a heartbeat is acknowledged."""
    await session.write(warren_pb2.WorkerMessage(heartbeat=warren_pb2.Heartbeat()))
    return await kinds_until(session, "heard")


async def test_the_leader_names_itself(manager):
    stub = warren_pb2_grpc.ManagersStub(manager.channel)

    answer = await stub.GetLeader(warren_pb2.GetLeaderRequest(wait=True), timeout=30)

    assert answer.leader.api == manager.address


async def test_the_metadata_confirms_an_accepted_session(session):
    assert status.SESSION_KEY in dict(tuple(await session.initial_metadata()))


async def test_the_assignment_follows_the_first_status_report(session):
    before = await ping(session)

    await session.write(warren_pb2.WorkerMessage(status=warren_pb2.StatusReport()))

    assert "assignment" not in before
    assert "delta" not in await kinds_until(session, "assignment")


async def test_the_session_ends_without_an_error_when_the_worker_closes_it(session):
    await ping(session)

    await session.write(warren_pb2.WorkerMessage(away=warren_pb2.Away()))
    await session.done_writing()

    while await session.read() is not grpc.aio.EOF:
        pass
    assert await session.code() is grpc.StatusCode.OK
