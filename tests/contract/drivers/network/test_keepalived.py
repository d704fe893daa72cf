"""Runs the worker's controller with the real keepalived and HAProxy, in network namespaces.

A stand-in replaces systemd. `tests/hosts/floating_addresses` covers the units and the hook.
"""

import asyncio
import signal
import subprocess
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pytest
from warren.core.cluster.floating_addresses import PRIORITY
from warren.drivers.keepalived.config import Instance
from warren.drivers.keepalived.daemon import Keepalived
from warren.model.assignments import Assignment
from warren.model.clusters import ClusterSpec
from warren.model.edges import EdgeTable
from warren.model.floating_addresses import FloatingMember
from warren.testing.builders import NOON, a_node
from warren.worker.network.floating_addresses import FloatingAddressController

from tests.contract.support import namespaces
from tests.contract.support.namespaces import run
from tests.harness import debs
from tests.harness.waiting import wait_until

RELEASES = {"keepalived2.3": "trixie", "keepalived2.2": "bookworm"}
ADDRESS, ADDRESS6, FOREIGN = "10.49.0.100", "fd49::100", "10.49.0.200"
OWN = (
    Instance(address=ADDRESS, router_id=7, priority=PRIORITY),
    Instance(address=ADDRESS6, router_id=8, priority=PRIORITY),
)
HAPROXY = "global\n maxconn 9\nfrontend f\n mode http\n bind :80\n http-request return status 404\n"


class Host:
    """An ingress node on the bridge."""

    def __init__(
        self, stack: ExitStack, program: Path, path: Path, number: int, *instances: Instance
    ) -> None:
        self.member = FloatingMember(node_id=f"n{number}", address=f"10.49.0.{number}")
        self.netns = stack.enter_context(namespaces.host(self.member.node_id))
        self._stack, self._program, self._path = stack, program, path / self.member.node_id
        self._daemon: subprocess.Popen[bytes] | None = None
        self.log = path / f"{number}.log"
        run(f"ip link add v{number} master lan up type veth peer name eth0 netns {self.netns}")
        run(f"ip address add {self.member.address}/24 dev eth0", netns=self.netns)
        run(f"ip address add fd49::{number}/64 dev eth0 nodad", netns=self.netns)
        run("ip link set eth0 up", netns=self.netns)
        stack.callback(run, f"ip link delete v{number}")
        (path / "haproxy.cfg").write_text(HAPROXY)
        self.proxy = self._start("haproxy", "-db", "-q", "-f", path / "haproxy.cfg")
        driver = Keepalived(self._path, self._control)
        self.controller = FloatingAddressController(
            instances, driver, node_id=self.member.node_id, now=lambda: NOON
        )

    def assign(self, *members: FloatingMember) -> None:
        self.controller.assign(
            Assignment(
                index=1,
                spec=ClusterSpec(),
                mesh=a_node().mesh,
                edge=EdgeTable(),
                floating_members=members,
            )
        )
        self.held()

    def held(self) -> list[str]:
        """Runs one round of the controller, and returns the addresses that it reports."""
        with namespaces.entered(self.netns):
            asyncio.run(self.controller.sync())
        assert [each.problem for each in self.controller.current if each.problem] == []
        return [each.address for each in self.controller.current if each.held]

    def count(self, text: str) -> int:
        return self.log.read_text().count(text)

    async def _control(self, verb: str, _unit: str) -> None:
        if self._daemon is not None:
            self._daemon.send_signal(signal.SIGTERM if verb == "stop" else signal.SIGHUP)
            return
        files = {"use-file": "keepalived.conf", "pid": "main.pid", "vrrp_pid": "vrrp.pid"}
        options = (f"--{option}={self._path / name}" for option, name in files.items())
        self._daemon = self._start(self._program, "-nlPG", *options)
        wait_until((self._path / "vrrp.pid").exists, seconds=20)

    def _start(self, *command: str | Path) -> subprocess.Popen[bytes]:
        log = self._stack.enter_context(self.log.open("a"))
        argv = ("ip", "netns", "exec", self.netns, *command)
        process = self._stack.enter_context(subprocess.Popen(argv, stdout=log, stderr=log))
        self._stack.callback(process.terminate)
        return process


@pytest.fixture(scope="module", params=RELEASES)
def program(
    request: pytest.FixtureRequest,
    keepaliveds: Mapping[str, Path],
    tmp_path_factory: pytest.TempPathFactory,
) -> Path:
    release, command = RELEASES[request.param], tmp_path_factory.mktemp("bin") / "keepalived"
    command.with_suffix(".config-opts").write_text("-\n")  # Version 2.3 requires the file.
    return debs.unpacked(keepaliveds[release], command, "usr/sbin/keepalived", release)


@pytest.fixture
def new_host(program: Path, tmp_path: Path) -> Iterator[Callable[..., Host]]:
    with ExitStack() as stack:
        run("ip link add lan up type bridge")
        stack.callback(run, "ip link delete lan")
        run("ip address add 10.49.0.1/24 dev lan")
        yield lambda *options: Host(stack, program, tmp_path, *options)


def wait_holder(holder: Host, standby: Host) -> None:
    wait_until(lambda: (holder.held(), standby.held()) == ([ADDRESS, ADDRESS6], []), seconds=30)


def assign(*hosts: Host, drained: tuple[Host, ...] = ()) -> None:
    members = [replace(host.member, drained=host in drained) for host in hosts]
    for host in hosts:
        host.assign(*members)


def resolves_to(host: Host) -> bool:
    """Returns True if the client's ARP cache has this host for the address."""
    hardware = run("ip -brief link show eth0", netns=host.netns).split()[2]
    return hardware in run(f"ip neighbor show {ADDRESS}")


def test_the_addresses_move_only_to_a_better_node(new_host: Callable[..., Host]) -> None:
    first, second = new_host(11, *OWN), new_host(12, *OWN)
    foreign = new_host(13, replace(OWN[0], address=FOREIGN))  # It has the same router ID.
    assign(first)
    assign(foreign)
    wait_holder(first, second)

    # The node with the higher address would win a tie.
    assign(first, second)
    wait_until(lambda: second.held() == [] and second.count("Entering BACKUP") == 2, seconds=30)
    assign(first, second, drained=(first,))
    wait_holder(second, first)
    assert first.count("Entering MASTER") == 2

    assign(first, second, drained=(first, second))
    second.proxy.terminate()
    wait_holder(first, second)
    assert (second.count("Entering MASTER"), foreign.held()) == (2, [FOREIGN])

    first.controller.leave()
    wait_holder(second, first)


def test_the_end_of_a_partition_leaves_one_holder_in_arp_caches(
    new_host: Callable[..., Host],
) -> None:
    loser, winner = new_host(11, *OWN), new_host(12, *OWN)
    assign(loser, winner, drained=(loser,))
    wait_holder(winner, loser)
    run(f"ping -c1 -W5 {ADDRESS}")
    for port in ("v11", "v12"):
        run(f"bridge link set dev {port} isolated on")
    wait_until(lambda: loser.held() == winner.held() and resolves_to(loser), seconds=30)

    run("bridge link set dev v11 isolated off")

    wait_holder(winner, loser)
    wait_until(lambda: resolves_to(winner), seconds=3)
    assert "src fd49::12 " in run("ip route get fd49::11", netns=winner.netns)


def test_the_holder_corrects_arp_caches_that_name_another_node(
    new_host: Callable[..., Host],
) -> None:
    loser, winner = new_host(11, *OWN), new_host(12, *OWN)
    assign(loser, winner, drained=(loser,))
    wait_holder(winner, loser)
    run(f"ping -c1 -W5 {ADDRESS}")
    hardware = run("ip -brief link show eth0", netns=loser.netns).split()[2]

    for _ in range(2):  # A new holder repeats its announcement once in any case.
        run(f"ip neighbor replace {ADDRESS} lladdr {hardware} dev lan nud stale")
        wait_until(lambda: resolves_to(winner), seconds=15)
