"""Measures the CPU time of a GET through two proxies, next to two bare HAProxies with TLS, and that
of a POST and of an HTTP/2 call.

Run `PYTHONPATH=collections python -m tests.bench.service_mesh` as root. It needs no cluster: the
tasks are network namespaces, and the real driver controls their proxies. The bare HAProxies run in
the same namespaces with the same certificates, and call the same application.
"""

import asyncio
import statistics
import subprocess
import tempfile
from collections.abc import Sequence
from pathlib import Path

from warren.drivers.haproxy.sockets import Sockets
from warren.drivers.proxy import config

from tests.bench import wrk
from tests.bench.processes import Process
from tests.bench.targets import report
from tests.contract.support import namespaces, proxy_network
from tests.contract.support.proxy_network import GRPC, HTTP, PORT, MeshTask
from tests.harness import debs

RELEASES = {"2.6": "bookworm", "3.0": "trixie"}
CONNECTIONS = 24
ROUNDS = 3
CALLS = 10_000
_COMMON = """
    nbthread 1
    maxconn 1000
defaults
    mode http
    timeout connect 5s
    timeout client 1m
    timeout server 1m
    http-reuse always
"""
_APPLICATION = f"listen app\n bind :{PORT}\n http-request return content-type text/plain string ok"
_BARE_CALLER = "listen bare\n bind :9000\n server callee {address}:9001 ssl {files}"
_BARE_CALLEE = f"listen bare\n bind :9001 ssl {{files}}\n server application {{address}}:{PORT}"


async def measure(version: str, haproxy: Path, directory: Path) -> None:
    async with proxy_network.node(directory, haproxy) as mesh:
        web, api = await mesh.pair(HTTP, None)
        await _run_haproxy(api, _APPLICATION, PORT)
        bare = [
            await _run_haproxy(task, text.format(address=api.address, files=_files(task)), port)
            for task, text, port in ((api, _BARE_CALLEE, 9001), (web, _BARE_CALLER, 9000))
        ]
        proxies = [*web.workers(), *api.workers()]
        rounds = [
            (
                await _microseconds(web, "127.0.0.1:9000", bare),
                await _microseconds(web, f"{mesh.services['api'].vip}:{PORT}", proxies),
            )
            for _ in range(ROUNDS)
        ]
        (body := directory / "body").write_bytes(bytes(100))
        post = await _h2load_microseconds(web, api, "--h1", f"-c{CONNECTIONS}", f"-d{body}")
    theirs, ours = map(statistics.median, zip(*rounds, strict=True))
    ratio = statistics.median(proxied / plain for plain, proxied in rounds)
    report(f"HAProxy {version}: CPU time of a GET, two bare HAProxies", theirs, None, "µs")
    report(f"HAProxy {version}: CPU time of a GET, two proxies", ours, None, "µs")
    report(f"HAProxy {version}: their ratio", ratio, 1.2)
    report(f"HAProxy {version}: CPU time of a POST, two proxies", post, None, "µs")


async def measure_http2(version: str, haproxy: Path, directory: Path) -> None:
    async with proxy_network.node(directory, haproxy) as mesh:
        web, api = await mesh.pair(GRPC, None)
        await _run_haproxy(api, _APPLICATION, PORT)
        call = await _h2load_microseconds(web, api, f"-m{CONNECTIONS}")
    report(f"HAProxy {version}: CPU time of an HTTP/2 call, two proxies", call, None, "µs")


def _files(task: MeshTask) -> str:
    certificate, ca = task.directory / config.CERTIFICATE, task.directory / config.CA
    return f"crt {certificate} ca-file {ca} verify required"


async def _run_haproxy(task: MeshTask, text: str, port: int) -> int:
    """Runs HAProxy in the task until the node ends, and returns its process ID."""
    path = task.mesh.directory / f"{port}.cfg"
    path.write_text(f"global\n stats socket {path.with_suffix('.sock')}{_COMMON}{text}\n")
    with namespaces.entered(task.namespace):
        process = await asyncio.create_subprocess_exec(task.mesh.haproxy, "-f", path)
    task.mesh.stack.push_async_callback(process.wait)
    task.mesh.stack.callback(process.kill)
    async with asyncio.timeout(30):
        while True:
            try:
                await task.connect(task.address, port)
            except ConnectionRefusedError:
                await asyncio.sleep(0.05)
            else:
                return process.pid


async def _microseconds(caller: MeshTask, address: str, pids: Sequence[int]) -> float:
    """Returns the processes' CPU time for each request, once all connections are open."""

    def send() -> wrk.Load:
        with namespaces.entered(caller.namespace):
            return wrk.run(f"http://{address}/", host="api", connections=CONNECTIONS, seconds=3)

    async def sample(delay: float) -> tuple[float, int]:
        await asyncio.sleep(delay)
        info = await Sockets(caller.mesh.directory).query("show info", f"{PORT}.sock")
        requests = int(info.partition("CumReq: ")[2].split()[0])
        return sum(Process(pid=pid).seconds_with_children for pid in pids), requests

    load, first, last = await asyncio.gather(asyncio.to_thread(send), sample(1), sample(2.8))
    assert not load.failed, load
    return (last[0] - first[0]) / (last[1] - first[1]) * 1e6


async def _h2load_microseconds(caller: MeshTask, callee: MeshTask, *options: str) -> float:
    """Returns the median CPU time of both proxies for each call."""
    url = f"http://{caller.mesh.services[callee.service].vip}:{PORT}/"
    proxies = [Process(pid=pid) for pid in (*caller.workers(), *callee.workers())]

    def send() -> float:
        before = sum(each.seconds_with_children for each in proxies)
        with namespaces.entered(caller.namespace):
            output = subprocess.check_output(["h2load", f"-n{CALLS}", *options, url], timeout=120)
        assert f" {CALLS} succeeded".encode() in output, output
        return (sum(each.seconds_with_children for each in proxies) - before) / CALLS * 1e6

    return statistics.median([await asyncio.to_thread(send) for _ in range(ROUNDS)])


def main() -> None:
    for version, release in RELEASES.items():
        with tempfile.TemporaryDirectory() as name:
            haproxy = debs.program("haproxy", Path(name), "usr/sbin/haproxy", release)
            for benchmark in (measure, measure_http2):
                asyncio.run(benchmark(version, haproxy, Path(tempfile.mkdtemp(dir=name))))
    print()


if __name__ == "__main__":
    main()
