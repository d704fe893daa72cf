"""Measures the mesh's throughput: `python -m tests.bench.mesh [--seconds 5]`.

Two network namespaces on one bridge take turns with three paths: wireguard-go as the driver
configures it, reapplied every second; wireguard-go as the `wg` tool configures it; and the bridge
alone. Kernel WireGuard is not measured. It requires root, wireguard-go, wireguard-tools and iperf3.
"""

import argparse
import asyncio
import json
import os
import statistics
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from warren.drivers import mesh_key

from tests.bench import figures
from tests.contract.support import mesh_hosts, namespaces
from tests.contract.support.mesh_hosts import Host, peer_of
from tests.contract.support.namespaces import run
from tests.contract.support.peers import a_config

PLAIN, BARE = "plain wireguard-go", "bare network"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    namespaces.require("wireguard-go", "wg", "iperf3")
    print(run("wireguard-go --version").splitlines()[0])
    rates: dict[str, list[float]] = {path: [] for path in (figures.WARREN, PLAIN, BARE)}
    for _ in range(options.rounds):
        for path, found in rates.items():
            found.append(measure(options.seconds, path))
            print(f"{path}: {found[-1]:.3f} Gbit/s", flush=True)
    medians = {path: statistics.median(found) for path, found in rates.items()}
    print(f"the mesh reaches {medians[figures.WARREN] / medians[BARE]:.1%} of the {BARE}")
    if os.environ.get("WARREN_RECORD"):
        for path, median in medians.items():
            figures.record("mesh throughput", path, [median])
    share = 100 * medians[figures.WARREN] / medians[PLAIN]
    figures.offer("mesh throughput, compared with bare wireguard-go", share)


def measure(seconds: int, path: str) -> float:
    """Returns the throughput of one connection from the first host to the second, in Gbit/s."""
    with tempfile.TemporaryDirectory() as name, namespaces.own_network(), ExitStack() as stack:
        mesh_hosts.make_bridge()
        first, second = (Host(number, stack, Path(name)) for number in (1, 2))
        if path == figures.WARREN:
            asyncio.run(mesh_hosts.connect(first, second))
            stack.enter_context(reapplying_config(first, second))
        elif path == PLAIN:
            connect_plain(first, second, Path(name))
        address = "192.168.9.2" if path == BARE else "10.86.0.2"
        server = ["ip", "netns", "exec", second.netns, "iperf3", "-s", "-1", "--forceflush"]
        process = subprocess.Popen(server, stdout=subprocess.PIPE, text=True)
        assert process.stdout is not None
        while "listening" not in process.stdout.readline():
            pass
        said = run(f"iperf3 -c {address} -t {seconds} -J", netns=first.netns)
        process.communicate()
    return float(json.loads(said)["end"]["sum_received"]["bits_per_second"]) / 1e9


def connect_plain(first: Host, second: Host, directory: Path) -> None:
    """Connects the hosts manually with `wg` and `ip`."""
    for host, other in ((first, second), (second, first)):
        key = directory / f"mesh{host.number}.key"
        other_key = directory / f"mesh{other.number}.key"
        mesh_key.load_or_create(key)
        run(
            f"wg set {host.interface} private-key {key} listen-port 51820 "
            f"peer {mesh_key.public_key(other_key)} endpoint 192.168.9.{other.number}:51820 "
            f"allowed-ips 10.86.0.{other.number}/32 persistent-keepalive 25"
        )
        run(f"ip -n {host.netns} addr add 10.86.0.{host.number}/16 dev {host.interface}")
        run(f"ip -n {host.netns} link set {host.interface} mtu 1420 up")
    mesh_hosts.wait_reachable(first, "10.86.0.2")


@contextmanager
def reapplying_config(first: Host, second: Host) -> Iterator[None]:
    """Reapplies the first host's configuration every second in a thread, during the block."""
    stop = threading.Event()

    async def look() -> None:
        config = a_config(await peer_of(second))
        while not stop.wait(1):
            await first.mesh.apply(config)

    def in_its_network() -> None:
        with namespaces.entered(first.netns):
            asyncio.run(look())

    thread = threading.Thread(target=in_its_network)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


if __name__ == "__main__":
    main()
