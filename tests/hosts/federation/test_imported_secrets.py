"""Tests imported secrets and configs, and the events and metrics of federation.

West imports from east, because west can lose its leader. The tests run in order, on one secret and
one service that uses it.
"""

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from warren.bootstrap import autolock
from warren.client.waits import wait_service, wait_service_gone
from warren.model import declarations
from warren.model.errors import WarrenError
from warren.model.secrets import FileImportState, FileImportView
from warren.model.services import Secret

from tests.bench import targets
from tests.harness.waiting import wait_until
from tests.hosts.support.markers import Marker, search_command
from tests.hosts.support.sites import PATIENCE_SECONDS, Site, Sites
from tests.hosts.support.tasks import run_in_task

NAME = "imported"
"""The name of the secret, of the config and of the service."""
TIMEOUT = timedelta(seconds=PATIENCE_SECONDS)
UNLOCK_KEY = Secret("correct horse battery staple")
VALUES: list[Marker] = []
METRICS = (
    'python3 -c "import socket; s = socket.socket(socket.AF_UNIX); '
    "s.connect('/run/warren/metrics.sock'); s.sendall(b'GET /metrics HTTP/1.0\\r\\n\\r\\n'); "
    'print(s.makefile().read())"'
)


@pytest.fixture(scope="module", autouse=True)
def _remove_objects(peered: Sites) -> Iterator[None]:
    yield
    for site in peered.west, peered.east:
        with site.client() as client:
            client.delete_import(NAME)
            if client.delete_service(NAME):
                wait_service_gone(client, NAME, timeout=TIMEOUT)
            client.delete_secret(NAME)
            client.delete_config(NAME)
    peered.ensure_peered()


def apply(site: Site, **sections: dict[str, Any]) -> Any:
    manifests = {section: [{"name": NAME, **keys}] for section, keys in sections.items()}
    with site.client() as client:
        return client.apply_declaration(declarations.parse(manifests, lambda _: b""))


def rotate(site: Site) -> str:
    VALUES.append(Marker())
    apply(site, secrets={"value": VALUES[-1].text, "export_to": ["west"]})
    return VALUES[-1].text


def wait_for(site: Site, condition: Callable[[Any], object]) -> Any:
    """Returns the condition's first true result. Managers may be restarting meanwhile."""
    found = []

    def holds() -> object:
        with suppress(WarrenError), site.client() as client:
            found.append(condition(client))
            return found[-1]
        return None

    wait_until(holds, seconds=PATIENCE_SECONDS)
    return found[-1]


def wait_status(site: Site, condition: Callable[[FileImportView], object]) -> FileImportView:
    def status(client: Any) -> FileImportView | None:
        found = client.get_secret(NAME).imported
        return found if condition(found) else None

    return wait_for(site, status)


def wait_value(site: Site, value: str, path: str = f"/run/secrets/{NAME}") -> None:
    """Waits until the service has converged with this value."""
    wait_for(site, lambda client: run_in_task(client, NAME, f"busybox cat {path}") == value)
    with site.client() as client:
        wait_service(client, NAME, timeout=TIMEOUT, stable_for=timedelta())


def counts(site: Site) -> tuple[int, int]:
    """Returns the secret's latest version and the service's revision."""
    with site.client() as client:
        return client.get_secret(NAME).versions[-1].number, client.get_service(
            NAME
        ).service.revision


def wait_event(site: Site, since: datetime, start: str) -> None:
    def has_happened(client: Any) -> bool:
        recent = (each for each in client.events() if each.at >= since)
        return any(f"{each.kind.value}: {each.message}".startswith(start) for each in recent)

    wait_for(site, has_happened)


def metrics(site: Site) -> dict[str, float]:
    """Returns the leader's samples by name and labels."""
    lines = site.ssh(wait_for(site, lambda client: client.get_cluster().leader), METRICS)
    samples = (each.rpartition(" ") for each in lines.splitlines() if each.startswith("warren_"))
    return {name: float(value) for name, _, value in samples}


def test_a_service_waits_for_a_secret_that_is_exported_later(peered: Sites) -> None:
    west, east = peered.west, peered.east
    service = {
        "image": west.hello,
        "secrets": [{"name": NAME}],
        "configs": [{"name": NAME}],
        "update": {"monitor": "0s"},
    }
    waits = f"waiting for secret {NAME} from east: east does not export it to this cluster"

    applied = apply(west, services=service, secrets={"from": "east"}, configs={"from": "east"})
    wait_for(
        west,
        lambda client: (
            client.get_service(NAME).tasks[:1]
            and (client.get_service(NAME).tasks[0].status.message == waits)
        ),
    )
    apply(east, configs={"content": "one", "export_to": "west"})
    value = rotate(east)

    wait_value(west, value)
    assert applied.secrets[0].warnings == (
        f"secret {NAME}: east does not export it to this cluster",
    )
    assert counts(west) == (1, 1)


def test_a_new_version_starts_one_rollout(peered: Sites) -> None:
    with peered.west.client() as client:
        began, value = datetime.now(UTC), rotate(peered.east)
        for view in client.watch_service(NAME, timeout=PATIENCE_SECONDS):
            if view.service.revision > 1:
                break
    seconds = (datetime.now(UTC) - began).total_seconds()

    wait_value(peered.west, value)
    assert counts(peered.west) == (2, 2)
    wait_event(peered.west, began, f"file_imported: secret {NAME} version 2 was imported from east")
    targets.report("New secret version, to the start of the peer's rollout", seconds, 2, "s")


def test_the_importer_refuses_a_value(peered: Sites) -> None:
    output = peered.west.refusal("rotate-secret.yml", secret_name=NAME, secret_value="local")

    assert f"{NAME}.value: cannot be set, because {NAME} is imported from east" in output


def test_a_leader_that_dies_during_the_delay_changes_nothing(peered: Sites) -> None:
    west = peered.west
    apply(west, secrets={"delay": "1h"})
    rotate(peered.east)  # This value is replaced during its delay, and must never arrive.
    first = wait_status(west, lambda status: status.due_at).due_at
    value = rotate(peered.east)
    pending = wait_status(west, lambda status: status.due_at not in (None, first))
    leader = wait_for(west, lambda client: client.get_cluster().leader)

    west.ssh(leader, "systemctl kill -s KILL warren-manager; systemctl stop warren-manager")
    try:
        wait_for(west, lambda client: client.get_cluster().leader not in ("", leader))
        assert wait_status(west, bool) == pending
        assert counts(west) == (2, 2)
        apply(west, secrets={"delay": "15s"})
        wait_value(west, value)
    finally:
        west.ssh(leader, "systemctl start warren-manager")

    assert counts(west) == (3, 3)
    with west.client() as client:
        stored_at = client.get_secret(NAME).versions[-1].created_at
    assert stored_at >= pending.due_at - timedelta(hours=1) + timedelta(seconds=15)
    apply(west, secrets={"delay": "0s"})


@pytest.mark.parametrize("side", ["west", "east"])
def test_a_version_waits_while_either_cluster_is_locked(peered: Sites, side: str) -> None:
    west, locked = peered.west, getattr(peered, side)
    number, revision = counts(west)
    apply(west, secrets={"delay": "1h"})
    value = rotate(peered.east)
    wait_for(locked, lambda client: not autolock.unresponsive(client.get_autolock()))
    with locked.client() as client:
        autolock.turn_on(client, UNLOCK_KEY)
    try:
        with ThreadPoolExecutor() as pool:
            restart = "systemctl restart warren-manager"
            list(pool.map(lambda host: locked.ssh(host, restart), locked.managers))
        wait_for(locked, lambda client: autolock.locked(client.get_autolock()) == locked.managers)
        wait_for(west, lambda _: apply(west, secrets={"delay": "0s"}))

        status = wait_status(west, lambda status: "locked" in status.message)
        assert counts(west) == (number, revision)
    finally:
        with locked.client() as client:
            autolock.unlock(client, UNLOCK_KEY)
            autolock.turn_off(client)

    wait_value(west, value)
    cause = "cannot get the value from east: " if side == "east" else ""
    assert status.message == f"{cause}the managers are locked (warren cluster unlock)"
    assert counts(west) == (number + 1, revision + 1)


def test_a_config_follows_its_exporter(peered: Sites) -> None:
    apply(peered.east, configs={"content": "two"})

    wait_value(peered.west, "two", f"/run/configs/{NAME}")


def test_a_cut_path_is_reported_and_a_version_arrives_after_it(peered: Sites) -> None:
    west, began = peered.west, datetime.now(UTC)
    peered.ensure_peered()
    connected = 'warren_peering_connected{peering="east"}'
    link_up = 'warren_link_up{node="m2",peering="east",remote_node="w1"}'
    assert [metrics(west)[name] for name in (connected, link_up)] == [1, 1]

    peered.router.disconnect()
    try:
        value = rotate(peered.east)
        wait_event(west, began, "link_down: link from m2 to w1 in east is down")
        wait_event(west, began, "peering_disconnected: peering east is disconnected")
        during = metrics(west)
    finally:
        peered.router.reconnect()

    assert [during[name] for name in (connected, link_up)] == [0, 0]
    wait_value(west, value)
    wait_event(west, began, "peering_connected: peering east is connected")
    wait_event(west, began, "link_up: link from m2 to w1 in east is up")
    labels = f'kind="secret",name="{NAME}",peering="east"'
    assert metrics(west)[f'warren_imported_file_state{{{labels},state="current"}}'] == 1


def test_a_failover_and_a_failback_are_reported(peered: Sites) -> None:
    west, east, began = peered.west, peered.east, datetime.now(UTC)
    apply(east, services={"image": east.hello, "ports": [{"target": 8080}], "export_to": ["west"]})
    apply(west, imports={"from": "east"})
    wait_for(west, lambda client: client.get_import(NAME).peering)

    apply(west, services={"replicas": 0})
    wait_event(west, began, f"import_failover: import {NAME} failed over to east")
    failed_over = metrics(west)[f'warren_import_failed_over{{import="{NAME}"}}']
    apply(west, services={"replicas": 1})

    wait_event(west, began, f"import_failback: import {NAME} failed back from east")
    assert failed_over == 1


def test_the_values_are_in_no_log_and_on_no_disk(peered: Sites) -> None:
    hosts = [(site, host) for site in (peered.west, peered.east) for host in site.hosts]
    search = search_command(*VALUES)

    with ThreadPoolExecutor() as pool:
        found = list(pool.map(lambda each: each[0].ssh(each[1], search), hosts))

    places = "\n".join(found).split()
    assert places
    assert [each for each in places if not each.startswith("/run/warren/")] == []


def test_the_copy_stays_when_the_export_ends(peered: Sites) -> None:
    west, before, began = peered.west, counts(peered.west), datetime.now(UTC)

    with peered.east.client() as client:
        client.delete_secret(NAME)
    status = wait_status(west, lambda status: status.state is FileImportState.UNAVAILABLE)

    assert status.message == "east does not export it any more"
    wait_event(west, began, f"export_withdrawn: east does not export secret {NAME} any more")
    apply(west, secrets={"from": None})
    assert counts(west) == before
    wait_value(west, VALUES[-1].text)
