"""Tests imports and exports as users declare them, with the playbooks in examples/federation."""

import re
import time
from collections.abc import Iterator
from typing import Any

import pytest
import yaml
from warren.model.declarations import Declaration, Ownership
from warren.model.imports import ImportSpec
from warren.model.services import Port, ServiceSpec

from tests.bench import targets
from tests.harness.waiting import wait_until
from tests.hosts.support.sites import PATIENCE_SECONDS, Site, Sites
from tests.hosts.support.tasks import run_in_task

OWNER = "federation-example"
TWO_LINKS = r"billing: from west, 2 links \(heard \d+ s ago\)"


@pytest.fixture(scope="module", autouse=True)
def _remove_example(peered: Sites) -> Iterator[None]:
    yield
    for site in peered.east, peered.west:
        with site.client() as client:
            client.delete_import("late")
            client.delete_service("late")
        remove_example(site)


def remove_example(site: Site) -> None:
    """Prunes all objects of the example, and waits until its services are gone."""
    with site.client() as client:
        for _ in range(2):  # A secret is pruned only after the services that use it.
            everything = Ownership(owner=OWNER, prune=True, allow_empty=True)
            client.apply_declaration(Declaration(), everything)
            wait_until(
                lambda: not any(each.service.removing for each in client.list_services()),
                seconds=PATIENCE_SECONDS,
            )


def play(site: Site, *options: str) -> str:
    return site.play(f"examples/federation/{site.name}.yml", *options, registry=site.registry)


def get(east: Site, name: str, caller: str = "shop") -> str:
    """Returns the page that a task in east gets from a name, or an empty string."""
    with east.client() as client:
        return run_in_task(client, caller, f"busybox timeout 2 busybox wget -qO- {name}:8080")


def wait_answer(east: Site, name: str, version: int = 1) -> None:
    """Waits for an answer from west, which runs version 1, or from east's version 2."""
    wait_until(lambda: get(east, name).endswith(f"version {version}"), seconds=PATIENCE_SECONDS)


def vip(east: Site, name: str) -> str:
    with east.client() as client:
        return client.get_import(name).vip


def test_the_importer_can_be_deployed_first(peered: Sites) -> None:
    west, east = peered.west, peered.east

    planned = play(east, "--check", "--diff")
    with east.client() as client:
        after_check = [each.spec.name for each in client.list_imports()]
    play(east)
    unserved = get(east, "billing")
    exported = play(west, "--diff")
    wait_answer(east, "billing")

    assert "import billing: west does not export billing to this cluster" in planned
    assert "+from: [west]" in planned
    assert "billing" not in after_check
    assert unserved == ""
    assert "export to east: east may call billing" in exported
    assert get(east, "web").endswith("version 2")
    assert get(east, "billing", caller="web") == ""


def test_a_second_run_changes_nothing(peered: Sites) -> None:
    west, east = play(peered.west), play(peered.east)

    assert "changed=0" in west
    assert "changed=0" in east
    assert "[WARNING]: import" not in east


def test_a_plan_says_that_the_peer_imports_a_service(peered: Sites) -> None:
    with peered.west.client() as client:
        spec = ServiceSpec(name="billing", image="")
        withdrawn = client.apply_service(spec, ["export_to"], dry_run=True)
        removed = client.delete_service("billing", dry_run=True)

    line = "stop exporting to east: east imports billing, and can no longer call it"
    assert withdrawn.plan == (line,)
    assert line in removed.plan


def test_drift_is_reported_and_pruning_moves_a_service_to_the_peer(peered: Sites) -> None:
    east, address = peered.east, vip(peered.east, "web")
    source = east.directory / "imports.yml"
    declared: dict[str, Any] = {"services": {"shop": {}}, "imports": {"web": {"from": "west"}}}
    source.write_text(yaml.safe_dump(declared))
    east.run_module("warren_import", name="web", share=10, wait=True, **{"from": "west,south"})

    drift = east.refusal("drift.yml", drift_src=str(source), drift_owner=OWNER)
    pruned = east.play("deploy-service.yml", deploy_owner=OWNER, deploy_prune=True, **declared)
    wait_answer(east, "web")

    assert "drift detected in import web, service web, import billing" in drift
    assert f"web keeps {address} as an import from west" in pruned
    assert vip(east, "web") == address
    assert get(east, "billing") == ""


def test_the_exporter_can_be_deployed_first(peered: Sites) -> None:
    east = peered.east
    remove_example(east)

    planned = play(east, "--check", "--diff")
    play(east)
    wait_answer(east, "billing")

    assert re.search(TWO_LINKS, planned), planned
    assert "[WARNING]: import" not in planned


def test_a_new_export_and_import_answer_soon(peered: Sites) -> None:
    with peered.west.client() as west, peered.east.client() as east:
        spec = ServiceSpec(
            name="late", image=peered.west.hello, ports=(Port(target=8080),), export_to=("east",)
        )
        west.apply_service(spec, ["image", "ports"])
        wait_until(lambda: west.get_service("late").status.converged, seconds=PATIENCE_SECONDS)

        began = time.monotonic()
        west.apply_service(spec, ["export_to"])
        east.apply_import(ImportSpec(name="late", from_=("west",)), ["from_"])
        wait_answer(peered.east, "late")

    targets.report("new export and import to the first answer", time.monotonic() - began, 2, "s")
