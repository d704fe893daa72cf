"""Runs the quick start on a VM with 1 GB of memory and no swap. The tests run in order."""

from collections.abc import Iterator

import pytest

from tests.hosts.profiles.servers import RESTART_NETWORK, Servers, rented

pytestmark = pytest.mark.fleet


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Servers]:
    with rented("small", tmp_path_factory.mktemp("home")) as servers:
        yield servers


@pytest.fixture(autouse=True)
def no_process_is_killed_for_memory(servers: Servers) -> Iterator[None]:
    yield
    assert servers.hosts.ssh("m1", "grep '^oom_kill ' /proc/vmstat") == "oom_kill 0"


def test_the_host_has_little_memory_and_no_swap(servers: Servers) -> None:
    totals = servers.hosts.ssh("m1", "grep -E '^(Mem|Swap)Total' /proc/meminfo")

    memory_kib, swap_kib = (int(line.split()[1]) for line in totals.splitlines())

    assert (memory_kib < 2**20, swap_kib) == (True, 0)


def test_three_commands_serve_an_application_over_https(servers: Servers) -> None:
    servers.follow_the_readme()


def test_the_node_works_after_a_restart_of_the_network(servers: Servers) -> None:
    servers.maintain(RESTART_NETWORK)


def test_the_node_works_after_a_package_upgrade(servers: Servers) -> None:
    servers.upgrade_packages()


def test_the_node_works_after_a_reboot(servers: Servers) -> None:
    servers.reboot()
