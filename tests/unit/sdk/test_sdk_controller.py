"""Tests `sdk.run` and the reconciler against the in-memory manager."""

import queue
import runpy
import signal
import subprocess
import sys
import threading
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path

import pytest
from warren import sdk
from warren.client import Client
from warren.model.accesses import AccessRole
from warren.model.custom_resources import CustomResourceStatus
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound, PermissionDenied
from warren.model.leases import LeaseClaim
from warren.model.services import ServiceSpec
from warren.sdk import session
from warren.sdk.reconciler import Controller, Reconciler

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.sdk.sdk_kit import KIND, TIMEOUT, define, put, running, save_context

EXAMPLE = Path(__file__).parents[3] / "examples/controllers/website_controller.py"
example = runpy.run_path(str(EXAMPLE))["reconcile"]
KEY, LEASE = "website/shop", "controller-website"
AT_ONCE = timedelta(microseconds=1)


@pytest.fixture(autouse=True)
def definition(client: Client) -> None:
    define(client)


def take_lease(client: Client) -> LeaseClaim:
    taken = client.take_lease(LEASE, valid=timedelta(minutes=1), break_because="test")
    assert taken.lease is not None
    return taken.lease.lease.claim


def a_reconciler(
    client: Client,
    reconcile: Callable[[sdk.Resource], sdk.Result] = example,
    cleanup: Callable[[sdk.Resource], None] | None = None,
) -> Reconciler:
    """Returns a reconciler that calls the function in every step."""
    controller = Controller(kind=KIND, reconcile=reconcile, cleanup=cleanup, resync=AT_ONCE)
    return Reconciler(controller, client, take_lease(client))


def status_of(client: Client) -> CustomResourceStatus:
    return client.get_custom_resource(KIND, "shop").status


def test_the_example_creates_updates_and_removes_a_service(
    manager: InMemoryManager, client: Client
) -> None:
    context = save_context(manager, client, "controller", AccessRole.DEPLOYER, KIND)
    put(client, image="web:1")

    with running(sdk.run, KIND, example, context=context):
        manager.wait_until(lambda state: state.custom_resources[KEY].is_ready)
        version = put(client, image="web:1", replicas=2)
        manager.wait_until(lambda state: state.custom_resources[KEY].is_ready)
        service, status = client.get_service("site-shop"), status_of(client)
        client.delete_custom_resource(KIND, "shop")
        manager.wait_until(lambda state: not state.custom_resources)

    assert service.service.provenance is not None
    assert (service.status.running, service.service.provenance.owner) == (2, KEY)
    assert (status.observed_version, status.data) == (version, '{"service":"site-shop"}')
    assert (client.list_services(), client.list_leases()) == ((), ())


def test_a_failure_is_reported_and_retried_and_does_not_stop_other_resources(
    manager: InMemoryManager, client: Client
) -> None:
    broken = {"a"}

    def reconcile(site: sdk.Resource) -> sdk.Result:
        if site.name in broken:
            raise KeyError("engine")
        return sdk.Result()

    put(client, "a")
    put(client, "b")

    with running(sdk.run, KIND, reconcile):
        manager.wait_until(lambda state: state.custom_resources["website/a"].is_observed)
        manager.wait_until(lambda state: state.custom_resources["website/b"].is_ready)
        failed = client.get_custom_resource(KIND, "a")
        broken.clear()
        manager.wait_until(lambda state: state.custom_resources["website/a"].is_ready)

    assert failed.status == CustomResourceStatus(
        message="KeyError: 'engine'", observed_version=failed.version
    )


def test_the_backoff_grows_and_a_new_version_resets_it(client: Client) -> None:
    reconciler = a_reconciler(client)
    put(client)

    delays = [reconciler.step("shop") for _ in range(3)]
    put(client, replicas=2)

    assert (delays, reconciler.step("shop")) == ([0.05, 0.1, 0.2], 0.05)


def test_neither_a_broken_watch_nor_its_own_status_repeats_a_call(
    manager: InMemoryManager, client: Client
) -> None:
    calls: queue.Queue[int] = queue.Queue()
    manager.faults.broken_streams = 2
    versions = [put(client, n=1)]

    with running(sdk.run, KIND, lambda site: calls.put(site.version) or sdk.Result()):
        manager.wait_until(lambda state: state.custom_resources[KEY].is_ready)
        versions.append(put(client, n=2))
        manager.wait_until(lambda state: state.custom_resources[KEY].is_ready)

    assert list(calls.queue) == versions


def test_a_resync_restores_a_service_that_was_removed_by_hand(
    manager: InMemoryManager, client: Client
) -> None:
    put(client, image="web:1")

    with running(sdk.run, KIND, example, resync=timedelta(seconds=0.1)):
        manager.wait_until(lambda state: state.custom_resources[KEY].is_ready)
        removed = client.delete_service("site-shop") and manager.state.index
        manager.wait_until(
            lambda state: (found := state.services.get("site-shop")) and found.version > removed
        )


def test_a_standby_acts_only_once_the_lease_is_free(
    manager: InMemoryManager, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    claim, holders, standing_by = take_lease(client), [], threading.Event()
    monkeypatch.setattr(session.logger, "info", lambda *_: standing_by.set())
    put(client)

    def reconcile(_site: sdk.Resource) -> sdk.Result:
        holders.append(manager.state.leases[LEASE].claim)
        return sdk.Result()

    with running(sdk.run, KIND, reconcile):
        assert standing_by.wait(TIMEOUT)
        client.release_lease(claim)
        manager.wait_until(lambda state: state.custom_resources[KEY].is_ready)

    assert len(holders) == 1
    assert holders != [claim]


def test_a_copy_that_lost_its_lease_applies_removes_and_reports_nothing(
    manager: InMemoryManager, client: Client
) -> None:
    stale = a_reconciler(client)
    put(client, "old", image="web:1")
    stale.step("old")
    client.delete_custom_resource(KIND, "old")
    put(client, "new", image="web:1")
    put(client, "empty")
    client.delete_custom_resource(KIND, "empty")
    take_lease(client)
    before = manager.state

    for name in ("old", "new", "empty"):
        stale.step(name)

    assert manager.state.services == before.services
    assert manager.state.custom_resources == before.custom_resources


def test_a_resource_is_not_ready_until_its_service_is(client: Client) -> None:
    put(client, image="fails:1")

    a_reconciler(client).step("shop")

    assert not status_of(client).ready
    assert status_of(client).message.startswith("service site-shop: ")


def test_manifests_that_were_rolled_back_are_not_applied_again(
    manager: InMemoryManager, client: Client
) -> None:
    reconciler = a_reconciler(client)
    put(client, image="web:1")
    reconciler.step("shop")
    put(client, image="fails:1")
    reconciler.step("shop")
    rollouts = [each.id for each in manager.state.services["site-shop"].rollouts]

    reconciler.step("shop")
    reconciler.step("shop")

    assert [each.id for each in manager.state.services["site-shop"].rollouts] == rollouts
    assert status_of(client).message.startswith("service site-shop was rolled back: ")


def test_a_result_without_manifests_or_data_keeps_both(client: Client) -> None:
    put(client, image="web:1")
    a_reconciler(client).step("shop")

    a_reconciler(client, lambda _: sdk.Result(ready=False, message="waiting")).step("shop")

    assert (status_of(client).message, status_of(client).data) == (
        "waiting",
        '{"service":"site-shop"}',
    )
    assert not client.get_service("site-shop").service.removing


def test_the_data_of_rejected_manifests_is_not_stored(
    manager: InMemoryManager, client: Client
) -> None:
    def reconcile(site: sdk.Resource) -> sdk.Result:
        password = {} if site.data.get("generated") else {"value": "x"}
        service = {"image": "web:1", "secrets": [{"name": site.spec["secret"]}]}
        manifests = {"secrets": {"password": password}, "services": {"web": service}}
        return sdk.Result(manifests=manifests, data={"generated": True})

    reconciler = a_reconciler(client, reconcile)
    put(client, secret="misspelled")
    reconciler.step("shop")
    rejected = status_of(client)
    put(client, secret="password")
    reconciler.step("shop")

    assert "misspelled" in rejected.message
    assert (rejected.data, status_of(client).data) == ("{}", '{"generated":true}')
    assert list(manager.state.services) == ["web"]


def owning(*keys: str) -> Callable[[sdk.Resource], sdk.Result]:
    manifests = {"custom_resources": {key: {"spec": {}} for key in keys}}
    return lambda _: sdk.Result(manifests=manifests)


def test_a_resource_is_not_ready_until_the_controlled_resources_that_it_owns_are(
    client: Client,
) -> None:
    define(client, "disk")
    define(client, "note", controlled=False)
    reconciler = a_reconciler(client, owning("disk/a", "note/a"))
    put(client)

    reconciler.step("shop")
    seen = [status_of(client)]
    for ready in (False, True):
        version = client.get_custom_resource("disk", "a").version
        status = CustomResourceStatus(ready=ready, message="formatting", observed_version=version)
        client.set_custom_resource_status("disk", "a", status)
        reconciler.step("shop")
        seen.append(status_of(client))

    assert [(each.ready, each.message) for each in seen] == [
        (False, "custom resource disk/a: waiting for its controller"),
        (False, "custom resource disk/a: formatting"),
        (True, ""),
    ]


def test_a_deletion_waits_for_the_resources_that_it_owns_also_after_a_restart(
    manager: InMemoryManager, client: Client
) -> None:
    define(client, "disk")
    put(client)
    a_reconciler(client, owning("disk/a")).step("shop")
    client.delete_custom_resource(KIND, "shop")

    delays = [a_reconciler(client).step("shop") for _ in range(2)]
    assert None not in delays
    message = status_of(client).message
    client.finish_custom_resource_deletion("disk", "a")

    assert "custom resource disk/a" in message
    assert a_reconciler(client).step("shop") is None
    assert not manager.state.custom_resources


def test_a_deletion_waits_for_a_service_that_another_copy_removed(
    manager: InMemoryManager, client: Client
) -> None:
    put(client, image="web:1")
    a_reconciler(client).step("shop")
    client.delete_custom_resource(KIND, "shop")

    manager.hosts.stop_tasks = False
    delays = [a_reconciler(client).step("shop") for _ in range(2)]

    assert None not in delays
    assert status_of(client).message == "waiting for the removal of service site-shop"


def test_a_service_of_another_owner_is_neither_taken_nor_removed(
    manager: InMemoryManager, client: Client
) -> None:
    same = sdk.Result(manifests={"services": {"web": {"image": "web:1"}}})
    reconciler = a_reconciler(client, lambda _: same)
    manager.put(ServiceSpec(name="unowned", image="web:1"))
    for name in ("first", "shop"):
        put(client, name)
        reconciler.step(name)
    message = status_of(client).message

    client.delete_custom_resource(KIND, "shop")
    reconciler.step("shop")

    assert message.startswith("service web is owned by website/first")
    assert sorted(manager.state.services) == ["unowned", "web"]


def test_a_deletion_waits_for_the_cleanup_and_keeps_volumes(
    manager: InMemoryManager, client: Client
) -> None:
    errors = [OSError("the storage array is down")]
    manifests = {
        "services": {"db": {"image": "db:1", "secrets": [{"name": "password"}]}},
        "secrets": {"password": {"value": "x"}},
        "volumes": {"data": {}},
    }

    def cleanup(_site: sdk.Resource) -> None:
        if errors:
            raise errors.pop()

    reconciler = a_reconciler(client, lambda _: sdk.Result(manifests=manifests), cleanup)
    put(client)
    reconciler.step("shop")
    client.delete_custom_resource(KIND, "shop")

    reconciler.step("shop")
    blocked = status_of(client).message, list(manager.state.services)
    delays = [reconciler.step("shop") for _ in range(3)]

    state = manager.state
    assert blocked == ("OSError: the storage array is down", ["db"])
    assert delays[-1] is None
    assert [*state.custom_resources, *state.services, *state.secrets] == []
    assert list(state.volumes) == ["data"]


def test_the_objects_of_a_missing_resource_are_not_removed(client: Client) -> None:
    reconciler = a_reconciler(client)
    put(client, image="web:1")
    reconciler.step("shop")

    client.delete_custom_resource(KIND, "shop", force=True)

    assert reconciler.step("shop") is None
    assert not client.get_service("site-shop").service.removing


def test_a_function_that_returns_no_result_is_told_so(client: Client) -> None:
    put(client)

    a_reconciler(client, lambda _: {"services": {}}).step("shop")  # type: ignore[arg-type, return-value]

    assert status_of(client).message == "TypeError: reconcile must return a Result, not dict"


def test_a_wrong_setup_ends_the_run_before_it_takes_the_lease(
    manager: InMemoryManager, client: Client
) -> None:
    context = save_context(manager, client, "anna", AccessRole.OPERATOR)

    with pytest.raises(NotFound, match="blog"):
        sdk.run("blog", example)
    with pytest.raises(PermissionDenied, match="--role deployer --controls website"):
        sdk.run(KIND, example, context=context)
    with pytest.raises(InvalidInput, match="resync: must be positive"):
        sdk.run(KIND, example, resync=timedelta())
    define(client, controlled=False)
    with pytest.raises(FailedPrecondition, match="set controlled: true"):
        sdk.run(KIND, example)

    assert "TakeLease" not in manager.calls


def test_a_revoked_credential_ends_the_run(
    manager: InMemoryManager, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(session, "RENEW_SECONDS", 0.05)
    context = save_context(manager, client, "controller", AccessRole.DEPLOYER, KIND)
    put(client)

    def reconcile(_site: sdk.Resource) -> sdk.Result:
        client.revoke_access("controller")
        return sdk.Result()

    with pytest.raises(PermissionDenied, match="was revoked"):
        sdk.run(KIND, reconcile, context=context)


def test_sigterm_releases_the_lease_and_exits_cleanly(
    manager: InMemoryManager, client: Client
) -> None:
    with subprocess.Popen([sys.executable, EXAMPLE], stderr=subprocess.PIPE, text=True) as process:
        try:
            assert process.stderr is not None
            first = process.stderr.readline()
            process.send_signal(signal.SIGTERM)
            code, rest = process.wait(TIMEOUT), process.stderr.read()
        finally:
            process.kill()

    assert first.endswith("took the lease controller-website\n")
    assert (code, rest, client.list_leases()) == (0, "", ())


def test_a_change_does_not_wait_for_the_first_pass(client: Client) -> None:
    calls: queue.Queue[str] = queue.Queue()
    names = [f"site-{number:02}" for number in range(30)]
    for name in reversed(names):
        put(client, name)

    def reconcile(site: sdk.Resource) -> sdk.Result:
        if site.name == names[0]:
            put(client, names[-1], changed=True)
        calls.put(site.name)
        return sdk.Result()

    with running(sdk.run, KIND, reconcile):
        order = [calls.get(timeout=TIMEOUT) for _ in names]

    assert order[-1] != names[-1]
