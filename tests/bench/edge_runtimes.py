"""Builds and runs the proxies in `examples/edge-runtimes/`, with one shared routing table.

Each proxy has one thread, serves the same hosts and forwards to the same two tasks. Their addresses
are fixed, so they need a private network namespace.
"""

import os
import select
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.bench import edge_node, figures
from tests.bench.processes import Process
from tests.harness.commands import run

ROOT = Path(__file__).resolve().parents[2]
SOURCES = ROOT / "examples" / "edge-runtimes"
BUILT = Path(os.environ.get("WARREN_CACHE", "/var/cache/warren")) / "edge-runtimes"

HOSTS = tuple(f"shop-{number}.example" for number in range(1001))
TASKS = ("127.0.0.1:9001", "127.0.0.2:9001")
ANSWER = b"hello\n"
WAIT_TIMEOUT = 10.0
"""The seconds to wait for a proxy to respond."""
BUILD_SECONDS = 900


@dataclass(frozen=True, slots=True, kw_only=True)
class Runtime:
    """A program that serves requests."""

    name: str
    port: int
    command: tuple[str, ...]
    """The command, which runs in the directory that contains the routing table."""

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}/"

    def command_in(self, directory: Path) -> list[str]:
        """Returns the command with `{directory}` filled in."""
        return [word.format(directory=directory) for word in self.command]


def _own(language: str, port: int) -> tuple[str, ...]:
    return (str(BUILT / language), f"127.0.0.1:{port}", "hosts.txt", *TASKS)


def _nginx(file: str) -> tuple[str, ...]:
    return ("nginx", "-p", ".", "-e", "stderr", "-c", file)


DIRECT = Runtime(name="direct", port=9001, command=_nginx("tasks.conf"))
BARE = Runtime(name="HAProxy", port=8001, command=("haproxy", "-db", "-f", "haproxy.cfg"))
EDGE_NODE = Runtime(
    name=figures.WARREN,
    port=80,
    # HAProxy finds the configuration's scripts only if this path is absolute.
    command=("haproxy", "-db", "-f", "{directory}/edge/haproxy.cfg", "-f", "one-thread.cfg"),
)
PROXIES = (
    EDGE_NODE,
    BARE,
    Runtime(name="nginx", port=8003, command=_nginx("nginx.conf")),
    Runtime(name="Rust, hyper", port=8005, command=_own("rust", 8005)),
    Runtime(name="Go, httputil", port=8004, command=_own("go", 8004)),
)


def build() -> None:
    """Installs missing packages and compiles the proxies incrementally."""
    _install((SOURCES / "apt-packages.txt").read_text())
    compilers = ("go", "go-nocgo>=1.27", "cargo", "rust>=1.100")
    path = {"PATH": run("tools/require-program", *compilers).stdout.strip()}
    BUILT.mkdir(parents=True, exist_ok=True)
    go = ["go", "build", "-o", str(BUILT / "go"), "."]
    _compile(go, SOURCES / "go", path | {"CGO_ENABLED": "0"})
    target = BUILT / "target"
    cargo = ["cargo", "build", "--release", "--locked", "--quiet", "--target-dir", str(target)]
    _compile(cargo, SOURCES / "rust", path)
    shutil.copy(target / "release" / "edge-runtime", BUILT / "rust")


def _install(packages: str) -> None:
    command = [str(ROOT / "tools" / "apt-install"), "/dev/stdin"]
    if subprocess.run(command, input=packages, text=True, check=False).returncode:
        raise SystemExit("bench-edge: packages are missing, see above")


def _compile(command: list[str], directory: Path, environment: dict[str, str]) -> None:
    name = directory.relative_to(ROOT)
    with subprocess.Popen(
        command, cwd=directory, env=os.environ | environment, start_new_session=True
    ) as compiler:
        try:
            code = compiler.wait(BUILD_SECONDS)
        except subprocess.TimeoutExpired:
            raise SystemExit(
                f"bench-edge: building {name} timed out after {BUILD_SECONDS} s"
            ) from None
        finally:
            if compiler.poll() is None:
                os.killpg(compiler.pid, signal.SIGKILL)  # also kills its child compilers
    if code:
        raise SystemExit(f"bench-edge: failed to build {name}, see above")


def write_table(directory: Path) -> None:
    """Writes the configurations and the routing table, in each proxy's format."""
    for pattern in ("*.cfg", "*.conf"):
        for file in SOURCES.glob(pattern):
            shutil.copy(file, directory)
    tables: dict[str, Sequence[str]] = {
        "hosts.txt": HOSTS,
        "hosts.map": [f"{host} web" for host in HOSTS],
        "nginx.map": [f"{host} web;" for host in HOSTS],
    }
    for name, lines in tables.items():
        (directory / name).write_text("\n".join(lines) + "\n")
    edge_node.write(directory / "edge", HOSTS, TASKS)


@contextmanager
def running(directory: Path) -> Iterator[dict[str, Process]]:
    """Runs the tasks and all proxies, and yields their processes by name."""
    with ExitStack() as stack:
        yield {
            runtime.name: Process(pid=stack.enter_context(_started(runtime, directory)))
            for runtime in (DIRECT, *PROXIES)
        }


@contextmanager
def _started(runtime: Runtime, directory: Path) -> Iterator[int]:
    log = directory / f"{runtime.port}.log"
    with log.open("wb") as output:
        process = subprocess.Popen(
            runtime.command_in(directory), cwd=directory, stdout=output, stderr=subprocess.STDOUT
        )
    try:
        deadline = time.monotonic() + WAIT_TIMEOUT
        while not _listens(runtime.port):
            if process.poll() is not None or time.monotonic() > deadline:
                raise SystemExit(f"bench-edge: {runtime.name} failed to start:\n{log.read_text()}")
            time.sleep(0.05)
        yield process.pid
    finally:
        process.kill()
        process.wait()


def _listens(port: int) -> bool:
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


@contextmanager
def idle_clients(runtime: Runtime, count: int) -> Iterator[None]:
    """Keeps `count` connections open that have each completed one request."""
    request = f"GET / HTTP/1.1\r\nHost: {HOSTS[0]}\r\n\r\n".encode()
    with ExitStack() as stack:
        poll = select.poll()
        for _ in range(count):
            client = stack.enter_context(socket.create_connection(("127.0.0.1", runtime.port), 5))
            client.sendall(request)
            answer = b""
            while not answer.endswith(ANSWER):
                received = client.recv(4096)
                if not received:
                    raise SystemExit(f"bench-edge: {runtime.name} answered {answer!r}")
                answer += received
            poll.register(client, select.POLLIN)
        yield
        if gone := len(poll.poll(0)):
            raise SystemExit(f"bench-edge: {runtime.name} hung up on {gone} of {count} clients")
