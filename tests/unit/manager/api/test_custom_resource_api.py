"""Tests custom resources through the client: declarations, pages, watches and deletions."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import Any

import pytest
from warren.client import Client, connect
from warren.client import declarations as results
from warren.client.answers import DeclarationApplied
from warren.client.readiness import custom_resource_waits
from warren.manager.api import custom_resources
from warren.model import declarations, manifest
from warren.model.custom_resources import CustomResourceChanges, CustomResourceStatus
from warren.model.declarations import Ownership
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound, WaitFailed
from warren.state import commands
from warren.store.store import Store

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.harness.in_memory.manager import InMemoryManager

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]

KIND = "database"
SHOP = Ownership(owner="shop", prune=True, allow_empty=True)
LONG = timedelta(seconds=30)


@pytest.fixture
def client(endpoint: str) -> Iterator[Client]:
    with connect(endpoints=[endpoint]) as connected:
        yield connected


def declare(
    client: Client,
    size_type: str | None,
    sizes: dict[str, object],
    ownership: Ownership = SHOP,
    **options: Any,
) -> DeclarationApplied:
    """Declares objects with these sizes, and their controlled kind unless `size_type` is None."""
    schema = {"properties": {"size": {"type": size_type}}}
    definition = {"name": KIND, "schema": schema, "controlled": True}
    sections = {
        "custom_resource_definitions": [definition] if size_type else [],
        "custom_resources": [
            {"name": f"{KIND}/{n}", "spec": {"size": s}} for n, s in sizes.items()
        ],
    }
    return client.apply_declaration(declarations.parse(sections, str.encode), ownership, **options)


def put(client: Client, name: str, size: object = 1) -> int:
    parsed = manifest.parse_custom_resource({"kind": KIND, "name": name, "spec": {"size": size}})
    return client.apply_custom_resource(*parsed).version


def summary(update: CustomResourceChanges) -> tuple[bool, tuple[str, ...], list[str]]:
    return update.reset, update.removed, [each.spec.name for each in update.resources]


def test_a_kind_and_its_objects_are_one_change(client: Client, manager: InMemoryManager) -> None:
    with pytest.raises(InvalidInput, match=r"^database/b\.spec\.size: 'x' is not of type integer"):
        declare(client, "integer", {"a": 1, "b": "x"}, dry_run=True)
    planned = declare(client, "integer", {"a": 1}, dry_run=True)
    assert not manager.state.custom_resource_definitions

    applied = declare(client, "integer", {"a": 1})

    assert planned.custom_resources[0].changes == applied.custom_resources[0].changes
    assert [each["object"] for each in results.drift(planned)] == [
        "custom-resource-definition database",
        "custom-resource database/a",
    ]
    assert not declare(client, "integer", {"a": 1}).changed
    with pytest.raises(FailedPrecondition, match="custom-resource database/a is owned by shop"):
        declare(client, None, {"a": 1}, Ownership(owner="database/other"))
    assert declare(
        client, None, {"a": 1}, Ownership(owner="database/other", take_over=True)
    ).changed


def test_a_schema_changes_only_together_with_the_objects_that_it_rejects(client: Client) -> None:
    declare(client, "integer", {"a": 1, "b": 2, "c": 3})
    schema = {"properties": {"size": {"type": "string"}}}
    alone = manifest.parse_custom_resource_definition({"name": KIND, "schema": schema})

    with pytest.raises(FailedPrecondition, match="rejects 3 stored objects: database/a"):
        client.apply_custom_resource_definition(*alone, dry_run=True)
    with pytest.raises(FailedPrecondition, match="rejects a stored object: database/b"):
        declare(client, "string", {"a": "1", "b": 2})
    assert declare(client, "string", {"a": "1", "b": "2"}).changed


def test_pruning_starts_a_deletion_and_removes_the_kind_after_it(client: Client) -> None:
    declare(client, "integer", {"a": 1})
    put(client, "foreign")

    kept = declare(client, None, {}, dry_run=True).pruned
    client.delete_custom_resource(KIND, "foreign", force=True)
    pruned = declare(client, None, {}).pruned

    assert [results.pruned_line(each, dry_run=True) for each in kept] == [
        "custom-resource database/a: deletion would start; it remains until its controller has "
        "finished",
        "custom-resource-definition database: no longer declared, but kept: kind database still "
        "has objects (foreign): remove them first",
    ]
    assert [(each.removing, each.later) for each in pruned] == [(True, False), (False, True)]
    with pytest.raises(FailedPrecondition, match="database/a is being removed"):
        put(client, "a")
    assert client.finish_custom_resource_deletion(KIND, "a")
    assert not client.finish_custom_resource_deletion(KIND, "a")
    results.remove_late(client, pruned, LONG)
    assert client.list_custom_resource_definitions() == ()


def test_only_a_foreseeing_dry_run_accepts_an_undefined_kind(client: Client) -> None:
    planned = declare(client, None, {"a": 1}, dry_run=True, foresee=True)

    assert planned.custom_resources[0].warnings == (
        "database/a was not validated: kind database is not defined yet",
    )
    for options in ({"dry_run": True}, {"foresee": True}):
        with pytest.raises(NotFound, match="custom resource definition database not found"):
            declare(client, None, {"a": 1}, **options)


@pytest.mark.parametrize("name", ["service", "routes", "admission-policy"])
def test_a_kind_cannot_be_named_like_a_built_in_one(client: Client, name: str) -> None:
    parsed = manifest.parse_custom_resource_definition({"name": name})

    with pytest.raises(InvalidInput, match=f"^{name}.name: is the name of a built-in kind"):
        client.apply_custom_resource_definition(*parsed)


def test_nothing_is_stored_while_an_old_manager_remains(
    client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Store, "knows", lambda _, version: version < 6)
    parsed = manifest.parse_custom_resource_definition({"name": KIND})

    with pytest.raises(FailedPrecondition, match="not all managers have been upgraded yet"):
        client.apply_custom_resource_definition(*parsed)
    with pytest.raises(FailedPrecondition, match="not all managers have been upgraded yet"):
        declare(client, "integer", {"a": 1})


def test_an_admission_policy_sees_the_spec(client: Client) -> None:
    declare(client, "integer", {})
    rule = {"name": "small", "kinds": [KIND], "require": "database.spec.size <= 2"}
    client.apply_admission_policy(*manifest.parse_admission_policy(rule))

    put(client, "a", 2)
    with pytest.raises(FailedPrecondition, match="small"):
        put(client, "a", 3)
    with pytest.raises(FailedPrecondition, match="small"):
        declare(client, "integer", {"b": 3}, dry_run=True)


def test_large_lists_and_updates_arrive_whole(
    client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(custom_resources, "PAGE_BYTES", 30)
    declare(client, "integer", dict.fromkeys("abcde", 1))

    assert len(client._send("ListCustomResources", kind=KIND).resources) == 3
    assert [each.spec.name for each in client.list_custom_resources()] == [*"abcde"]
    assert summary(next(client.watch_custom_resources(KIND))) == (True, (), [*"abcde"])


def test_a_watch_misses_nothing_while_it_is_closed(client: Client) -> None:
    declare(client, "integer", dict.fromkeys(("changed", "gone", "again", "same"), 1))
    watch = client.watch_custom_resources(KIND, timeout=30)
    next(watch)
    put(client, "new")
    live = next(watch)

    put(client, "changed", 2)
    for name in ("gone", "again"):
        client.delete_custom_resource(KIND, name, force=True)
    put(client, "again")
    resumed = next(client.watch_custom_resources(KIND, after=live.cursor))
    idle = next(client.watch_custom_resources(KIND, after=resumed.cursor))
    unknown = next(client.watch_custom_resources(KIND, after="another leader's"))

    assert summary(live) == (False, (), ["new"])
    assert summary(resumed) == (False, ("again", "gone"), ["again", "changed"])
    assert summary(idle) == (False, (), [])
    assert summary(unknown) == (True, (), ["again", "changed", "new", "same"])


def test_a_watch_ends_when_its_kind_is_removed(client: Client) -> None:
    declare(client, "integer", {})
    watch = client.watch_custom_resources(KIND, timeout=30)
    next(watch)

    client.delete_custom_resource_definition(KIND)

    with pytest.raises(NotFound):
        next(watch)


def test_waiting_ends_with_the_status_of_the_current_version(
    client: Client, manager: InMemoryManager
) -> None:
    def report(version: int, *, ready: bool, message: str = "") -> None:
        status = CustomResourceStatus(ready=ready, message=message, observed_version=version)
        manager.commit(commands.SetCustomResourceStatus(key="database/a", status=status))

    def failure() -> str:
        with pytest.raises(WaitFailed) as caught:
            custom_resource_waits.wait_ready(client, KIND, "a", timeout=timedelta())
        return str(caught.value)

    declare(client, "integer", {})
    report(put(client, "a"), ready=True)
    version = put(client, "a", 2)
    outdated = failure()
    report(version, ready=False, message="no disk")

    assert outdated.endswith("after 0s: no controller has reported on this version")
    assert failure() == "custom resource database/a is not ready after 0s: no disk"
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(custom_resource_waits.wait_ready, client, KIND, "a", timeout=LONG)
        report(version, ready=True)
        assert waiting.result().is_ready
    client.delete_custom_resource(KIND, "a")
    assert failure() == "custom resource database/a is being removed"


def test_an_equal_status_writes_nothing(client: Client, manager: InMemoryManager) -> None:
    declare(client, "integer", {})
    status = CustomResourceStatus(message="one\ntwo\x1b" * 500, observed_version=put(client, "a"))
    first = client.set_custom_resource_status(KIND, "a", status)
    stored = manager.state.custom_resources

    again = client.set_custom_resource_status(KIND, "a", status)

    assert (first.changed, again.changed) == (True, False)
    assert first.after.message == " ".join(["one two"] * 125)
    assert manager.state.custom_resources is stored
