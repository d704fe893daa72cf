"""Runs the example webhook in the cluster, with `failure_policy: fail`, and takes it down."""

import shutil
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
import yaml
from warren.client.client import Client, connect
from warren.client.waits import wait_service, wait_service_gone
from warren.model import declarations
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.events import EventKind
from warren.model.nodes import Availability, NodeRole, NodeSpec, NodeState

from tests.bench import targets
from tests.harness import ROOT
from tests.harness.commands import run
from tests.harness.shared import FLEET, HOSTS, REGISTRY
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import run_in_task

HOOK, APP = "change-ticket", "ticket-app"
PATIENCE = timedelta(seconds=90)
HANGS_ON_REQUEST = """
    import os, time
    if os.path.exists("/tmp/hang"):
        open("/tmp/waiting", "w").close()
        time.sleep(60)
    denials = []
"""
Fleet = Callable[..., str]


def warren(*words: str) -> str:
    return run(sys.executable, "-m", "warren.cli.main", "--context", FLEET, *words).stdout


def app(version: int, ticket: str = "CHG-1", name: str = APP) -> dict[str, Any]:
    return {
        "name": name,
        "image": f"{REGISTRY}/hello:{version}",
        "labels": {"ticket": ticket},
        "replicas": 2,
        "stop_grace_period": "1s",
        "update": {"monitor": "0s"},
        "placement": {"constraints": ["node.role != manager"]},
    }


def apply(client: Client, *services: dict[str, Any], dry_run: bool = False) -> Any:
    declaration = declarations.parse({"services": services}, lambda _: b"")
    return client.apply_declaration(declaration, dry_run=dry_run)


def denial(client: Client, *services: dict[str, Any], dry_run: bool = False) -> str:
    with pytest.raises(FailedPrecondition) as denied:
        apply(client, *services, dry_run=dry_run)
    return str(denied.value)


def nodes_of_app(client: Client) -> list[str]:
    view = client.get_service(APP)
    return sorted(n for n, task in zip(view.node_names, view.tasks, strict=True) if task.ready)


@pytest.fixture(scope="module", autouse=True)
def example(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Applies the example in its strictest form, with a policy that selects the webhook too."""
    place = tmp_path_factory.mktemp("example")
    shutil.copytree(ROOT / "examples/webhook", place, dirs_exist_ok=True)
    code, file = place / "webhook.py", place / "webhook.yml"
    code.write_text(code.read_text().replace("\n    denials = []\n", HANGS_ON_REQUEST))
    found = yaml.safe_load(file.read_text())
    found["services"][HOOK] |= {
        "image": run("tests/harness/images/python/build.sh", REGISTRY).stdout.strip(),
        "replicas": 1,
        "proxy": True,
        "mtls": "strict",
        "placement": {"constraints": ["node.name == w1"]},
    }
    policy = found["admission_policies"][HOOK]
    policy["when"] = "service.name.contains('ticket')"
    policy["webhook"]["timeout"] = "10s"
    file.write_text(yaml.safe_dump(found))
    with connect(context=FLEET) as client:
        try:
            warren("apply", "-f", str(place))
            for version in 1, 2:
                apply(client, app(version))
                wait_service(client, APP, timeout=PATIENCE)
            yield
        finally:
            client.delete_admission_policy(HOOK)
            for name in APP, HOOK:
                client.delete_service(name)
            wait_service_gone(client, HOOK, timeout=PATIENCE)
            client.delete_config(HOOK)


def test_a_leader_that_is_not_a_worker_reaches_a_strict_service(client: Client) -> None:
    leader = client.get_cluster().leader
    before = client.get_node(leader).node.spec
    try:
        warren("node", "drain", leader)
        client.apply_node(leader, replace(before, roles=(NodeRole.MANAGER,)), ("roles",))
        messages = {denial(client, app(1, ticket=""), dry_run=each) for each in (True, False)}
        admitted = apply(client, app(1), dry_run=True)
    finally:
        client.apply_node(leader, before, ("roles", "availability"))

    (message,) = messages
    assert "a new image needs the label ticket" in message
    assert admitted.changed


def test_with_no_replica_deployments_are_denied_and_the_repair_is_not(client: Client) -> None:
    warren("service", "scale", f"{HOOK}=0")

    message = denial(client, app(1))
    unchanged = apply(client, app(2))
    client.roll_back_service(APP)
    wait_service(client, APP, timeout=PATIENCE)
    try:
        warren("node", "drain", "w2")
        drained = nodes_of_app(client)
    finally:
        warren("node", "update", "w2", "--availability", "active")
    warren("service", "scale", f"{HOOK}=1")
    apply(client, app(2))
    wait_service(client, APP, timeout=PATIENCE)

    assert f"the webhook failed: service {HOOK} has no ready task" in message
    assert (unchanged.changed, drained) == (False, ["w1", "w1"])
    kinds = [each.kind for each in client.events() if HOOK in each.message]
    assert {EventKind.WEBHOOK_FAILING, EventKind.WEBHOOK_RECOVERED} <= set(kinds)


def test_a_large_declaration_that_waits_for_the_webhook_delays_nothing(
    client: Client, fleet: Fleet
) -> None:
    large, over = [app(1, name=f"{APP}-{n}") for n in range(100)], threading.Event()

    def keep_applying() -> None:
        with connect(context=FLEET) as other:
            while not over.is_set():
                messages.append(denial(other, *large))

    messages: list[str] = []
    run_in_task(client, HOOK, "touch /tmp/hang")
    with ThreadPoolExecutor(1) as pool:
        applying = pool.submit(keep_applying)
        try:
            wait_until(lambda: run_in_task(client, HOOK, "ls /tmp/waiting"), seconds=20)
            client.roll_back_service(APP)
            drain = NodeSpec(name="m3", availability=Availability.DRAIN)
            client.apply_node("m3", drain, ("availability",))
            apply(client, {"name": HOOK, "replicas": 2})
            finished_meanwhile = len(messages)
            apply(client, {"name": HOOK, "replicas": 1})
            wait_service(client, APP, timeout=PATIENCE)
            assert "w2" in nodes_of_app(client)
            fleet("kill", "w2")
            seconds = wait_until(lambda: nodes_of_app(client) == ["w1", "w1"], seconds=90)
        finally:
            over.set()
            fleet("start", "w2")
            warren("node", "update", "m3", "--availability", "active")
        applying.result()
    run_in_task(client, HOOK, "rm /tmp/hang")

    targets.report("Power cut to a replaced task, while the webhook hangs", seconds, None, "s")
    assert finished_meanwhile == 0
    assert all("no complete response within 10s" in each for each in messages), messages


def test_everything_returns_after_all_hosts_lose_power(client: Client, fleet: Fleet) -> None:
    def has_recovered() -> bool:
        with suppress(WarrenError):
            nodes = {each.node.status.state for each in client.list_nodes()}
            return nodes == {NodeState.READY} and apply(client, changed, dry_run=True).changed
        return False

    changed = app(2, ticket="CHG-2")
    with ThreadPoolExecutor(len(HOSTS)) as pool:
        for verb in "kill", "start":
            list(pool.map(fleet, [verb] * len(HOSTS), HOSTS))

    seconds = wait_until(has_recovered, seconds=120)
    targets.report("All hosts have booted, to the first admitted change", seconds, None, "s")
    apply(client, changed)

    wait_service(client, APP, timeout=PATIENCE)
    assert "a new image needs the label ticket" in denial(client, app(1, ticket=""))
