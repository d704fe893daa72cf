"""Mesh hosts for tests: network namespaces on one bridge, each with its own wireguard-go."""

import os
import subprocess
from contextlib import ExitStack
from pathlib import Path

from warren.drivers.wireguard.interface import WireGuard
from warren.model.assignments import Peer

from tests.contract.support import namespaces
from tests.contract.support.namespaces import run
from tests.contract.support.peers import a_config, a_peer
from tests.harness.waiting import wait_until

_SOCKETS = Path("/var/run/wireguard")


def make_bridge() -> None:
    """Creates the bridge for all hosts in the caller's network namespace."""
    run("ip link add bridge0 type bridge")
    run("ip link set bridge0 up")


class Host:
    """A host on the underlay. Host N has the address 192.168.9.N and the interface
    `wt<N>-<pid>`.
    """

    def __init__(self, number: int, stack: ExitStack, directory: Path) -> None:
        self.number = number
        self.interface = f"wt{number}-{os.getpid()}"
        self.netns = stack.enter_context(namespaces.host(f"mesh{number}"))
        run(f"ip link add under{number} type veth peer name under0 netns {self.netns}")
        run(f"ip link set under{number} master bridge0 up")
        run(f"ip -n {self.netns} addr add 192.168.9.{number}/24 dev under0")
        run(f"ip -n {self.netns} link set under0 up")
        self._process: subprocess.Popen[bytes] | None = None
        self.start_device()
        stack.callback(self.stop_device)
        self.mesh = WireGuard(
            self.interface,
            userspace=True,
            key_path=directory / f"mesh{number}.key",
            underlay_address=f"192.168.9.{number}",
        )

    def start_device(self) -> None:
        """Starts wireguard-go as warren-wireguard.service does."""
        self._process = subprocess.Popen(
            ["ip", "netns", "exec", self.netns, "wireguard-go", "-f", self.interface],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        wait_until((_SOCKETS / f"{self.interface}.sock").exists, seconds=4)

    def stop_device(self) -> None:
        """Stops wireguard-go, which removes the interface, addresses and routes."""
        assert self._process is not None
        self._process.terminate()
        self._process.wait()
        (_SOCKETS / f"{self.interface}.sock").unlink(missing_ok=True)

    def kill_device(self) -> None:
        """Kills wireguard-go without letting it clean up."""
        assert self._process is not None
        self._process.kill()
        self._process.wait()
        (_SOCKETS / f"{self.interface}.sock").unlink(missing_ok=True)

    def ip(self, command: str) -> list[str]:
        """Returns the lines that `ip` prints on this host."""
        return [line.strip() for line in run(f"ip -n {self.netns} {command}").splitlines()]


async def connect(first: Host, second: Host) -> None:
    """Configures the hosts as peers of each other and completes a handshake."""
    for host, other in ((first, second), (second, first)):
        with namespaces.entered(host.netns):
            await host.mesh.apply(a_config(await peer_of(other), number=host.number))
    wait_reachable(first, "10.86.0.2")


def wait_reachable(host: Host, address: str) -> None:
    """Pings the address until it responds.

    If two peers start a handshake at the same moment, both fail and are repeated after 5 s.
    """
    ping = f"ping -c 1 -W 1 {address}"
    wait_until(lambda: namespaces.attempt(ping, netns=host.netns)[1] == 0, seconds=30)


async def peer_of(host: Host) -> Peer:
    """Returns the peer entry that other hosts have for this host."""
    return a_peer(host.number, key=await host.mesh.public_key())


def start(host: Host, command: str) -> subprocess.Popen[str]:
    """Starts a background program on the host."""
    arguments = ["ip", "netns", "exec", host.netns, *command.split()]
    return subprocess.Popen(arguments, stdout=subprocess.PIPE, text=True)
