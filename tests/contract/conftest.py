"""Shared fixtures: private namespaces, a private containerd, and the fake and real runtimes."""

import os
import subprocess
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import ExitStack
from pathlib import Path

import pytest
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.runtime.cni import CniNetwork
from warren.drivers.runtime.containerd import Containerd
from warren.drivers.runtime.protocols import ExecOutput, Runtime
from warren.model.errors import DeadlineExceeded
from warren.testing.fake_runtime import FakeRuntime, Program
from xdist.remote import Producer
from xdist.scheduler import LoadFileScheduling

from tests.contract.support import (
    etcd_programs,
    images,
    namespaces,
    private_containerd,
    start_requests,
)
from tests.contract.support.balancer_network import Network
from tests.contract.support.edge_network import Edge, Process
from tests.contract.support.etcd_servers import EtcdCluster
from tests.contract.support.log_engines import Engines, new_log
from tests.contract.support.log_members import ThreeMembers
from tests.contract.support.manager_processes import Host
from tests.contract.support.private_containerd import PrivateContainerd
from tests.harness import containerd_releases, debs
from tests.harness.fleet import base, foreign

CLUSTER = "contract"
HAPROXY_RELEASES = {"haproxy2.6": "bookworm", "haproxy3.0": "trixie"}
MULTI_PROCESS_FILES = frozenset(
    f"test_{name}"
    for name in (
        "autolock",
        "joining",
        "log_fault_injection",
        "managers",
        "managers_full_disk",
        "managers_quorum",
        "managers_startup_checks",
        "keepalive",
        "peer_managers",
        "store_moves",
    )
)

Host.forks = True


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Producer) -> LoadFileScheduling:
    """Returns the scheduler that distributes tests among xdist workers."""
    return FileScheduler(config, log)


class FileScheduler(LoadFileScheduling):  # type: ignore[misc]  # xdist has no types
    """Assigns entire files to workers, because the tests in a file share slow fixtures.

    All files that start Raft members as processes go to one worker, because two concurrent clusters
    would disturb each other's elections.
    """

    def _split_scope(self, nodeid: str) -> str:
        file: str = super()._split_scope(nodeid)
        return "members" if Path(file).stem in MULTI_PROCESS_FILES else file


@pytest.fixture(scope="package", autouse=True)
def private_network(
    crun: Path,
    haproxies: Mapping[str, Path],
    keepaliveds: Mapping[str, Path],
    apparmor_parser: Path,
    unpacked_etcd: None,
    oldest_nft: Path,
    selected_containerd: None,
    trixie_containerd: Path,
) -> Iterator[None]:
    """Runs all tests of this process in a private network namespace.

    Concurrent runs and workers therefore cannot conflict over addresses, ports or rules. The
    namespace has no route to a mirror, so every fixture that downloads a package must be an
    argument of this one.
    """

    def refuse(package, _release=""):
        pytest.fail(f"fetch {package} in a fixture that private_network depends on")

    namespaces.require("ip", "nft")
    with namespaces.own_network(), pytest.MonkeyPatch.context() as patch:
        patch.setattr(debs, "fetched", refuse)  # A filled cache would hide the mistake.
        yield


@pytest.fixture(scope="module", autouse=True)
def nothing_left(private_network: None) -> Iterator[None]:
    """Resets the shared network namespace after each file.

    Any files may share the namespace. An address left on `lo` would prevent the next file from
    reaching a container that gets the same address.
    """
    yield
    namespaces.run("ip address flush dev lo scope global")
    namespaces.run("ip route flush table main")
    namespaces.run("nft flush ruleset")


@pytest.fixture(scope="module")
def balanced_network(private_network: None) -> Iterator[Network]:
    """Provides a node and its neighbors."""
    namespaces.require("nft", "conntrack", "ip")
    with namespaces.own_network(), ExitStack() as stack:
        built = Network(stack)
        built.build()
        # The tests share this network, and would otherwise get six ICMP errors in total.
        Path("/proc/sys/net/ipv4/icmp_ratemask").write_text("0")
        yield built


@pytest.fixture
def no_rules(balanced_network: Network) -> Iterator[None]:
    """Flushes the node's nftables rules after the test."""
    yield
    subprocess.run(["nft", "flush", "ruleset"], check=True)
    subprocess.run(["conntrack", "-F"], check=True, capture_output=True)


@pytest.fixture
async def nftables(balanced_network: Network, no_rules: None) -> AsyncIterator[Nftables]:
    """Provides the real balancer, which checks open connections after every change."""
    driver = Nftables(layout="ranges", scan_interval_s=0, scan_wait_s=30)
    yield driver
    await driver.close()


@pytest.fixture(scope="package")
def containerd(
    private_network: None, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[PrivateContainerd]:
    """Provides a running containerd that has no network yet."""
    with private_containerd.running(tmp_path_factory.mktemp("containerd")) as running:
        yield running


@pytest.fixture(scope="session")
def selected_containerd() -> Iterator[None]:
    """Puts the containerd and ctr of WARREN_TEST_CONTAINERD ahead of this machine's."""
    with pytest.MonkeyPatch.context() as patch:
        if version := containerd_releases.selected():
            patch.setenv("PATH", str(containerd_releases.programs(version)), prepend=os.pathsep)
            patch.setenv("CONTAINERD_SUPPRESS_DEPRECATION_WARNINGS", "1")  # Tests parse ctr.
        yield


@pytest.fixture(scope="session")
def trixie_containerd(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Returns the containerd of Debian 13. It can read a configuration, but not start its shim."""
    return debs.program("containerd", tmp_path_factory.mktemp("containerd-trixie"))


@pytest.fixture(scope="session")
def crun(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Returns crun from the Debian release whose hosts use it."""
    return debs.program("crun", tmp_path_factory.mktemp("crun"))


@pytest.fixture(scope="session")
def keepaliveds() -> Mapping[str, Path]:
    """Returns the packages of keepalived, by Debian release."""
    return {release: debs.fetched("keepalived", release) for release in ("bookworm", "trixie")}


@pytest.fixture(scope="session")
def apparmor_parser(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Returns Debian's parser. The rest of its package is unpacked into the same directory."""
    return debs.program("apparmor", tmp_path_factory.mktemp("apparmor"), "usr/sbin/apparmor_parser")


@pytest.fixture(scope="session")
def oldest_nft(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Returns a command that runs the nft of the foreign host, the oldest that Warren supports."""
    root = base.ready(foreign.NAME)
    libraries = next(root.glob("usr/lib/*-gnu"))
    (loader,) = libraries.glob("ld-2*.so")
    command = tmp_path_factory.mktemp("nft") / "nft"
    words = f"{loader} --library-path {libraries} {root}/usr/sbin/nft"
    command.write_text(f'#!/bin/sh\nexec {words} "$@"\n')
    command.chmod(0o755)
    return command


@pytest.fixture(scope="session")
def unpacked_etcd() -> None:
    """Downloads and unpacks etcd while a mirror is reachable."""
    etcd_programs.selected()


@pytest.fixture(scope="module")
def etcd(private_network: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[EtcdCluster]:
    """Provides a three-member etcd. A test that injects faults must call `heal` afterwards."""
    with EtcdCluster(tmp_path_factory.mktemp("etcd")) as cluster:
        yield cluster


@pytest.fixture(params=["raft", "etcd"])
def store_etcd(request: pytest.FixtureRequest) -> EtcdCluster | None:
    """Runs the test with each storage engine. Returns the etcd for the log, or None for Raft."""
    return request.getfixturevalue("etcd") if request.param == "etcd" else None


@pytest.fixture
async def engines(store_etcd: EtcdCluster | None, tmp_path: Path) -> AsyncIterator[Engines]:
    """Provides a new log on each engine, and stops its members after the test."""
    async with new_log(tmp_path, store_etcd) as made:
        yield made


@pytest.fixture
async def trio(engines: Engines) -> ThreeMembers:
    """Provides a log with three members on each engine. Member 1 is the leader."""
    return await ThreeMembers(engines).form()


@pytest.fixture(params=["runc", "crun"])
def each_oci_runtime(
    request: pytest.FixtureRequest, containerd: PrivateContainerd, crun: Path
) -> Iterator[str]:
    """Runs the test with each OCI runtime. Other tests use runc."""
    if request.param == "crun":
        containerd.use_crun(crun)
    yield request.param
    containerd.use("runc")


@pytest.fixture
async def real_runtime(containerd: PrivateContainerd) -> AsyncIterator[Containerd]:
    """Provides the real driver, and removes its containers after the test."""
    runtime = Containerd(
        containerd.endpoint, cluster_id=CLUSTER, cgroup_parent=containerd.cgroup_parent
    )
    network = CniNetwork(
        containerd.directory / "not-read",
        runtime_dir=runtime.network_dir,
        shared_dir=containerd.directory / "shared",
        leases_dir=containerd.leases_dir,
    )
    await network.configure("10.88.1.0/24", 1420)
    yield runtime
    for instance in await runtime.instances():
        await runtime.remove(instance)
    await runtime.close()


@pytest.fixture(params=["fake", "real"])
def runtime(request: pytest.FixtureRequest) -> Runtime:
    """Provides the fake and the real runtime in turn, with the test image present."""
    if request.param == "real":
        real: Containerd = request.getfixturevalue("real_runtime")
        return real
    fake = FakeRuntime(images=[images.BUSYBOX])
    fake.local_images.add(images.BUSYBOX)
    fake.users, fake.groups = {"root", "app"}, {"root", "app", "staff"}
    fake.programs = {
        start_requests.SLEEPS: Program(output=("ready",)),
        start_requests.IGNORES_SIGTERM: Program(output=("ready",), ignores_stop_signal=True),
        start_requests.TAKES_USR1: Program(output=("ready",), stop_exit_code=7),
        start_requests.TAKES_RTMIN_16: Program(output=("ready",), stop_exit_code=9),
        start_requests.FAILS: Program(exit_code=3),
        start_requests.PRINTS: Program(exit_code=0, output=("one", "two")),
    }
    fake.outputs = {
        ("sh", "-c", "echo out; echo err >&2; exit 5"): ExecOutput(
            stdout=b"out\n", stderr=b"err\n", exit_code=5
        ),
        ("sleep", "60"): DeadlineExceeded("sleep did not end in time"),
    }
    return fake


@pytest.fixture(scope="session")
def haproxies(tmp_path_factory: pytest.TempPathFactory) -> Mapping[str, Path]:
    """Returns the HAProxy binary of each supported release."""
    return {
        name: debs.program("haproxy", tmp_path_factory.mktemp(release), "usr/sbin/haproxy", release)
        for name, release in HAPROXY_RELEASES.items()
    }


@pytest.fixture(params=["haproxy2.6", "haproxy3.0"])
async def process(
    request: pytest.FixtureRequest,
    haproxies: Mapping[str, Path],
    monkeypatch: pytest.MonkeyPatch,
    private_network: None,
    tmp_path: Path,
) -> AsyncIterator[Process]:
    """Provides an edge node's HAProxy process in each version, not yet started."""
    monkeypatch.setenv("PATH", str(haproxies[request.param].parent), prepend=os.pathsep)
    found = Process(tmp_path)
    yield found
    await found.stop()


@pytest.fixture
def edge(process: Process) -> Edge:
    """Provides the ingress of the edge node."""
    return Edge(process.driver())


@pytest.fixture
def log_dir(tmp_path: Path) -> Path:
    """Returns the directory for task logs."""
    return tmp_path / "logs"
