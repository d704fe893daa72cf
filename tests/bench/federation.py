"""Measures what 100 peerings cost a leader: `python -m tests.bench.federation [--seconds 60]`.

The leader is the real manager over the fake log, with simulated workers.
A second process plays the peers over real gRPC with mutual TLS.
Half of them dial and half accept, and each peering has a link and 20 exports in each direction.
"""

import argparse
import asyncio
import cProfile
import logging
import pickle
import subprocess
import sys
import tempfile
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import ExitStack
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import grpc
from warren.api import channels, methods, status, warren_pb2
from warren.client.client import Client
from warren.client.connection import Connection
from warren.manager.federation import catalog_codec, session, stream
from warren.model.catalogs import Catalog, CatalogLink
from warren.model.peerings import DialerCredential
from warren.model.services import Port, ServiceSpec
from warren.pki import certificates
from warren.state.cluster import ClusterState
from warren.state.commands import AcceptInvitation
from warren.testing.federation_builders import a_remote_border, an_export

from tests.bench import targets
from tests.contract.support import namespaces
from tests.harness.in_memory.loop import background_loop
from tests.harness.in_memory.manager import InMemoryManager, isolated
from tests.harness.in_memory.peering import add_border_nodes, admit

PEERS = tuple(f"peer-{number}" for number in range(100))
EXPORTS = 20
WRITES = 50
ACCEPTORS_ADDRESS = "127.0.0.1:21443"
"""The address of all accepting peers, which the dialer's certificate tells apart."""
_EXCHANGE = methods.BY_NAME["Peers", "Exchange"].path


@dataclass(frozen=True, slots=True, kw_only=True)
class _Script:
    """What the process of the peers needs."""

    authority: certificates.ClusterCa
    dialers: dict[str, DialerCredential]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--seconds", type=float, default=60.0, help="duration of each measurement")
    parser.add_argument("--peers", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.peers:
        asyncio.run(_play_peers(pickle.load(sys.stdin.buffer)))
        return
    logging.disable(logging.WARNING)
    with ExitStack() as stack:
        stack.enter_context(namespaces.own_network())
        stack.enter_context(isolated())
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        leader = InMemoryManager(stack.enter_context(background_loop()), directory)
        stack.callback(leader.stop)
        endpoint = leader.listen_unix(directory / "w.sock")
        connection = Connection(endpoints=(endpoint,), credentials=None, source="benchmark")
        _measure(leader, stack.enter_context(Client(connection)), options.seconds)


def _measure(leader: InMemoryManager, client: Client, seconds: float) -> None:
    add_border_nodes(leader, "m2")
    for number in range(EXPORTS):
        ports = (Port(target=80),)
        leader.put(ServiceSpec(name=f"web-{number}", image="web:1", ports=ports, export_to=PEERS))
    _write_calls(leader, client)  # This warms up the caches, and fills the task history.
    write, (idle, _) = _write_calls(leader, client), _at_rest(leader, seconds)
    targets.report("No peerings: CPU at rest", idle, None, "%")
    targets.report("No peerings: function calls of a local write", write, None)
    script = pickle.dumps(_peer_all(leader))
    command = [sys.executable, "-m", "tests.bench.federation", "--peers"]
    with subprocess.Popen(command, stdin=subprocess.PIPE) as peers:
        try:
            assert peers.stdin is not None
            peers.stdin.write(script)
            peers.stdin.close()
            leader.wait_until(_all_linked)
            _report("100 peers", leader, client, seconds, idle, write)
        finally:
            peers.kill()
    leader.wait_until(lambda state: all(each.problem for each in state.peerings.values()))
    time.sleep(60)  # The dialers' backoff reaches its limit.
    _report("100 dead peers", leader, client, seconds, idle, write)
    print()


def _report(
    title: str, leader: InMemoryManager, client: Client, seconds: float, idle: float, write: float
) -> None:
    time.sleep(session.SILENCE_GRACE.total_seconds())
    percent, entries = _at_rest(leader, seconds)
    targets.report(f"{title}: log entries at rest", entries, 0)
    targets.report(f"{title}: additional CPU at rest", percent - idle, 2, "%")
    slower = (_write_calls(leader, client) / write - 1) * 100
    targets.report(f"{title}: additional function calls of a local write", slower, 10, "%")


def _at_rest(leader: InMemoryManager, seconds: float) -> tuple[float, int]:
    """Returns the percentage of a core that is used, and the number of new log entries."""
    index, begin = leader.state.index, time.process_time()
    time.sleep(seconds)
    return (time.process_time() - begin) / seconds * 100, leader.state.index - index


def _write_calls(leader: InMemoryManager, client: Client) -> float:
    """Returns the leader's function calls for scaling a local service, until its tasks follow.

    Unlike CPU time, their number does not depend on what else the machine does.
    """
    profile = cProfile.Profile()
    leader._run(profile.enable)
    for number in range(WRITES):
        spec = ServiceSpec(name="local", image="local:1", replicas=1 + number % 2)
        client.apply_service(spec, ["image", "replicas"])
    leader._run(profile.disable)
    return sum(entry.callcount for entry in profile.getstats()) / WRITES


def _peer_all(leader: InMemoryManager) -> _Script:
    now, key = datetime.now(UTC), certificates.new_key()
    authority = certificates.create_ca("peers", "peers", now)
    request = certificates.signing_request(key, "leader")
    for name in PEERS[1::2]:
        credential = DialerCredential(
            managers=(ACCEPTORS_ADDRESS,),
            ca_certificates=authority.certificate,
            certificate=certificates.sign_peer(
                authority, request, name=name, access_id="a", now=now
            ),
            key=key,
        )
        leader.commit(
            AcceptInvitation(
                name=name,
                cluster_id=name,
                access_id="a",
                credential=credential,
                expected_version=0,
                now=now,
            )
        )
    dialers = {name: admit(leader, name, name) for name in PEERS[::2]}
    return _Script(authority=authority, dialers=dialers)


def _all_linked(state: ClusterState) -> bool:
    return all(each.links and each.links[0].up for each in state.peerings.values())


async def _play_peers(script: _Script) -> None:
    ca, key = script.authority, certificates.new_key()
    request = certificates.signing_request(key, "m1")
    own = certificates.sign_node(
        ca, request, node_id="m1", name="m1", roles=["manager"], now=datetime.now(UTC)
    )

    async def accept(messages: AsyncIterator[bytes], call: Any) -> None:
        name = call.auth_context()["x509_common_name"][0].decode()
        block = f"10.95.{PEERS.index(name)}.0/24"
        catalog = replace(
            _catalog(name),
            managers=(ACCEPTORS_ADDRESS,),
            ca_certificates=ca.certificate,
            links=(CatalogLink(block=block, acceptor_node_id=name, dialer_node_id="m2"),),
        )
        await call.send_initial_metadata(((status.SESSION_KEY, "open"),))
        await _speak(catalog, messages, call.write)

    async def dial(name: str, credential: DialerCredential) -> None:
        pems = credential.ca_certificates, credential.key, credential.certificate
        tls = grpc.ssl_channel_credentials(*(pem.encode() for pem in pems))
        channel: Any = channels.for_peer(credential.managers[0], tls)
        call = channel.stream_stream(_EXCHANGE)()
        await _speak(_catalog(name), call, call.write)

    handlers = {"Exchange": grpc.stream_stream_rpc_method_handler(accept)}
    server = grpc.aio.server(options=channels.server_options())
    service = grpc.method_handlers_generic_handler(f"{methods.PACKAGE}.Peers", handlers)
    server.add_generic_rpc_handlers((service,))
    pair = [(key.encode(), own.encode())]
    server.add_secure_port(
        ACCEPTORS_ADDRESS, grpc.ssl_server_credentials(pair, ca.certificate.encode(), True)
    )
    await server.start()
    await asyncio.gather(*(dial(*each) for each in script.dialers.items()))


def _catalog(name: str) -> Catalog:
    return Catalog(
        cluster_id=name,
        link_network="10.94.0.0/15",
        border_nodes=(a_remote_border(name),),
        services=tuple(an_export(f"api-{number}", number + 2) for number in range(EXPORTS)),
    )


async def _speak(
    catalog: Catalog, messages: AsyncIterator[bytes], write: Callable[[bytes], Awaitable[None]]
) -> None:
    async def read() -> None:
        async for _ in messages:
            pass

    heartbeat = warren_pb2.PeerMessage(heartbeat=warren_pb2.PeerHeartbeat()).SerializeToString()
    await write(warren_pb2.PeerMessage(catalog=catalog_codec.encode(catalog)).SerializeToString())
    reading = asyncio.create_task(read())
    while not reading.done():
        await asyncio.sleep(stream.HEARTBEAT_INTERVAL.total_seconds())
        await write(heartbeat)


if __name__ == "__main__":
    main()
