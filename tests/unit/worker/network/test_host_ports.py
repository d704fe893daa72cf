"""Tests that a worker finds the ports of etcd and of its metrics in the host's configuration."""

import asyncio
import shlex
from pathlib import Path

import jinja2
import pytest
from warren.config import Config
from warren.drivers.host import polling
from warren.model.reserved_ports import ETCD, ReservedPort
from warren.worker.network import host_ports
from warren.worker.network.host_ports import ETCD_UNIT, HostPortMonitor

from tests.unit.worker.worker_kit import running

ROLE = Path(__file__).parents[4] / "roles/etcd"


def etcd_unit(*extra_arguments: str) -> str:
    """Returns the unit as the role writes it."""
    environment = jinja2.Environment()
    environment.filters["quote"] = shlex.quote
    return environment.from_string((ROLE / "templates/warren-etcd.service.j2").read_text()).render(
        __etcd_host={
            "client_url": "https://192.0.2.7:12379",
            "peer_url": "https://192.0.2.7:12380",
        },
        __etcd_options={"warren_etcd_extra_arguments": list(extra_arguments)},
        warren_etcd_election_timeout_ms=500,
        warren_etcd_quota_bytes=0,
    )


def monitor_in(directory: Path, changes: list[None], **settings) -> HostPortMonitor:
    config = Config(etcd_settings=directory / "etcd.toml", **settings)
    return HostPortMonitor(config, lambda: changes.append(None), directory / "unit")


@pytest.mark.parametrize(
    ("arguments", "more"),
    [
        ((), []),
        (("--listen-metrics-urls=http://[::1]:2381,http://192.0.2.7:2382",), [2381, 2382]),
        (("--listen-metrics-urls", "http://0.0.0.0:2381"), [2381]),
    ],
)
def test_etcd_has_its_ports_for_as_long_as_it_is_installed(tmp_path, arguments, more):
    changes: list[None] = []
    monitor, found = monitor_in(tmp_path, changes), []

    for step in (lambda unit: unit.write_text(etcd_unit(*arguments)), Path.touch, Path.unlink):
        step(tmp_path / "unit")
        monitor.poll()
        found.append([each.port for each in monitor.ports])

    assert found == [[12379, 12380, *more], [12379, 12380, *more], []]
    assert len(changes) == 2
    assert f"{ETCD_UNIT}:" in (ROLE / "tasks/service.yml").read_text()


def test_the_endpoints_of_a_manager_survive_a_damaged_file(tmp_path):
    (tmp_path / "etcd.toml").write_text('endpoints = ["192.0.2.7"]\nprefix = "/warren"')
    monitor = monitor_in(tmp_path, [])

    (tmp_path / "etcd.toml").write_text("endpoints = [")
    monitor.poll()

    assert monitor.ports == (ReservedPort(port=2379, component=ETCD, address="192.0.2.7"),)


def test_metrics_have_a_port_only_on_the_mesh(tmp_path):
    monitor = monitor_in(tmp_path, [], metrics_address="mesh:7447", worker_metrics_address="unix")

    assert [each.port for each in monitor.ports] == [7447]


async def test_a_running_monitor_notices_that_etcd_comes_and_goes(tmp_path, monkeypatch):
    monkeypatch.setattr(host_ports, "INTERVAL_SECONDS", 0.001)
    (tmp_path / "unit").write_text(etcd_unit())
    monitor, found = monitor_in(tmp_path, []), []

    async with running(monitor.run()), asyncio.timeout(polling.SAFETY_SECONDS / 2):
        for step in (Path.unlink, lambda unit: unit.write_text(etcd_unit())):
            step(tmp_path / "unit")
            found.append([each.port for each in await monitor.updates.wait_update()])

    assert found == [[], [12379, 12380]]
