"""Tests the limits of a deployer within the methods that it may call, on an in-memory manager.

manager/rpc/test_permissions.py checks which methods those are.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.api import warren_pb2
from warren.client import copies, issuing
from warren.client.client import Client, connect
from warren.compose import populate
from warren.core.admission import permissions
from warren.core.declarations import owners as decisions
from warren.model import declarations, kinds, manifest
from warren.model.accesses import AccessRole
from warren.model.declarations import Ownership
from warren.model.errors import FailedPrecondition, PermissionDenied
from warren.model.provenance import ObjectKey, ObjectKind
from warren.state import kind_commands
from warren.state.commands import PutService
from warren.testing.builders import a_state

from tests.harness.in_memory.images import an_image
from tests.harness.in_memory.manager import InMemoryManager

DAY = timedelta(days=1)
POLICY = {
    "name": "ticket",
    "kinds": ["route"],
    "webhook": {"service": "hook", "port": 8000, "ca_config": "ca", "failure_policy": "ignore"},
}
DEFINITION = {"name": "database", "schema": {"type": "object"}}
HOOK = {
    "name": "hook",
    "image": "hook:1",
    "configs": [{"name": "code"}],
    "secrets": [{"name": "key"}],
    "mounts": [{"source": "rules", "target": "/rules"}],
}
WEB = {"name": "web", "image": "web:1"}
PLATFORM = {
    "admission_policies": [POLICY],
    "services": [HOOK],
    "configs": [{"name": "ca", "content": "1"}, {"name": "code", "content": "1"}],
    "secrets": [{"name": "key", "value": "1"}],
    "volumes": [{"name": "rules"}],
}


def apply(
    client: Client, owned: Ownership | None = None, *, dry_run: bool = False, **sections: Any
) -> Any:
    declaration = declarations.parse(sections, lambda _: b"")
    return client.apply_declaration(declaration, owned or Ownership(), dry_run=dry_run)


@pytest.fixture
def operator(endpoint: str) -> Iterator[Client]:
    with connect(endpoints=[endpoint]) as client:
        yield client


@pytest.fixture
def deployer(manager: InMemoryManager, operator: Client, config_dir: Path) -> Iterator[Client]:
    apply(operator, Ownership(owner="platform"), **PLATFORM)
    apply(operator, Ownership(owner="kinds"), custom_resource_definitions=[DEFINITION])
    found = issuing.issue(operator, "ci", role=AccessRole.DEPLOYER, valid=DAY)
    issuing.write(config_dir / "contexts/ci.yml", replace(found, endpoints=(manager.listen_tls(),)))
    with connect(context="ci") as client:
        yield client


def denial(action: Callable[[], object]) -> str:
    with pytest.raises(PermissionDenied) as denied:
        action()
    return str(denied.value).removeprefix("ci is a deployer, and cannot ")


def test_workloads_are_applied_next_to_an_unchanged_platform(deployer: Client) -> None:
    own = {
        "services": [WEB],
        "secrets": [{"name": "mine", "value": "1"}],
        "custom_resources": [{"kind": "database", "name": "orders", "spec": {}}],
    }

    created = apply(deployer, Ownership(owner="shop"), **own)
    same = apply(deployer, **PLATFORM)
    pruned = apply(deployer, Ownership(owner="shop", prune=True, allow_empty=True))

    assert (created.changed, same.changed, len(pruned.pruned)) == (True, False, 3)


def test_backups_cannot_be_sent_elsewhere(operator: Client, deployer: Client) -> None:
    target = {"name": "s3", "repository": "s3:https://s3.example/a", "password": "a-long-password"}
    apply(operator, backup_targets=[target])

    found = [
        denial(lambda: apply(deployer, backup_targets=[{**target, "name": "mine"}])),
        denial(
            lambda: apply(deployer, backup_targets=[{**target, "password": "another-password"}])
        ),
        denial(lambda: deployer.delete_secret("s3")),
    ]

    assert found == [f"change backup target {name}" for name in ("mine", "s3", "s3")]


@pytest.mark.parametrize("dry_run", [False, True])
def test_a_declaration_cannot_change_other_kinds(
    manager: InMemoryManager, deployer: Client, dry_run: bool
) -> None:
    def denied(owned: Ownership | None = None, **sections: Any) -> str:
        return denial(lambda: apply(deployer, owned, dry_run=dry_run, services=[WEB], **sections))

    found = [
        denied(admission_policies=[{**POLICY, "action": "warn"}]),
        denied(Ownership(owner="shop", take_over=True), admission_policies=[POLICY]),
        denied(Ownership(owner="platform", prune=True)),
        denied(custom_resource_definitions=[{**DEFINITION, "controlled": True}]),
        denied(Ownership(owner="kinds", prune=True)),
        denied(nodes=[{"name": "m2", "availability": "drain"}]),
        denied(cluster=[{"default_access": "closed"}]),
    ]

    assert found == [
        *["change admission-policy ticket"] * 3,
        *["change custom-resource-definition database"] * 2,
        "change node m2",
        "change the cluster",
    ]
    assert "web" not in manager.state.services


def test_what_a_webhook_depends_on_cannot_be_changed(
    manager: InMemoryManager, operator: Client, deployer: Client, tmp_path: Path
) -> None:
    apply(operator, services=[{**HOOK, "env": {"LEVEL": "2"}}])
    # The API would reject a second writer first, because this volume is not shared.
    sharer, _ = manifest.parse_service({**WEB, "mounts": HOOK["mounts"]})
    mounting = PutService(spec=sharer, expected_version=0, now=datetime.now(UTC))
    taking = Ownership(owner="shop", take_over=True)
    actions: dict[str, list[Callable[[], object]]] = {
        "change service hook": [
            lambda: apply(deployer, services=[{"name": "hook", "replicas": 0}]),
            lambda: apply(deployer, taking, services=[{"name": "hook"}]),
            lambda: deployer.delete_service("hook"),
            lambda: deployer.roll_back_service("hook"),
            lambda: deployer.stop_task("hook.1"),
        ],
        "change config ca": [lambda: apply(deployer, configs=[{"name": "ca", "content": "2"}])],
        "change config code": [lambda: apply(deployer, configs=[{"name": "code", "content": "2"}])],
        "change secret key": [lambda: apply(deployer, secrets=[{"name": "key", "value": "2"}])],
        "change volume rules": [
            lambda: apply(deployer, volumes=[{"name": "rules", "labels": {"a": "b"}}])
        ],
        "mount volume rules": [lambda: permissions.check_deployer(manager.state, mounting, "ci")],
        "push image hook:1": [lambda: deployer.push_image(an_image(tmp_path), "hook:1")],
    }

    for what, each in actions.items():
        assert set(map(denial, each)) == {
            f"{what}: the webhook of admission policy ticket depends on it"
        }


def test_a_missing_webhook_service_cannot_be_supplied(operator: Client, deployer: Client) -> None:
    apply(operator, admission_policies=[{**POLICY, "webhook": {"service": "web", "port": 1}}])

    assert denial(lambda: apply(deployer, services=[WEB])).startswith("change service web: ")


def test_every_lease_but_maintenance_is_available(operator: Client, deployer: Client) -> None:
    held = operator.take_lease("maintenance", valid=DAY).lease
    assert held is not None

    found = {
        denial(lambda: deployer.take_lease("maintenance", valid=DAY, break_because="mine")),
        denial(lambda: deployer.renew_lease(held.lease.claim)),
        denial(lambda: deployer.release_lease(held.lease.claim)),
    }

    assert found == {"use the lease maintenance"}
    assert deployer.take_lease("release", valid=DAY).taken


@pytest.mark.parametrize("method", ["UploadBlob", "FillVolume"])
def test_the_streams_of_a_deployer_neither_exec_nor_copy(deployer: Client, method: str) -> None:
    fill = warren_pb2.CopyOrder(fill=True, unpack=True)
    starts = [
        warren_pb2.ExecStart(task="hook.1", command=["true"]),
        warren_pb2.ExecStart(task="hook.1", copy=warren_pb2.CopyStart(order=fill)),
        warren_pb2.ExecStart(copy=warren_pb2.CopyStart(volume="rules")),
        warren_pb2.ExecStart(copy=warren_pb2.CopyStart(volume="rules", order=fill)),
    ]

    found = [denial(lambda each=each: deployer.open_stream(method, each)) for each in starts]  # type: ignore[misc]

    assert found == [*["exec or copy"] * 3, "fill volume rules, which is in use"]


def test_compose_fills_a_new_volume(
    manager: InMemoryManager, deployer: Client, tmp_path: Path
) -> None:
    (tmp_path / "site").mkdir()
    (tmp_path / "site/page").write_text("welcome")
    apply(deployer, volumes=[{"name": "site"}])

    populate.populate_volume(deployer, "site", str(tmp_path / "site"), (), lambda *_: None)

    assert (manager.volume_directory("site") / "page").read_text() == "welcome"
    assert "requires the role" in denial(
        lambda: copies.is_directory(deployer, copies.Remote(volume="site"), "/")
    )


def test_no_deployer_is_issued_while_an_old_manager_remains(
    manager: InMemoryManager, operator: Client
) -> None:
    manager.engines.current.known_version = 5
    request = warren_pb2.CreateTokenRequest(name="ci", role=warren_pb2.ACCESS_ROLE_DEPLOYER)

    for action in (
        lambda: issuing.issue(operator, "ci", role=AccessRole.DEPLOYER, valid=DAY),
        lambda: operator._call("CreateToken", request),
    ):
        with pytest.raises(FailedPrecondition, match="role: not all managers"):
            action()

    assert manager.state.accesses == {}


@pytest.mark.parametrize("kind", decisions.OWNED_KINDS)
def test_the_removal_of_every_kind_is_checked(kind: ObjectKind) -> None:
    key = ObjectKey(kind=kind, name="any")
    command = kind_commands.removal(kinds.BY_KEY[kind], key.name, datetime.now(UTC))

    assert permissions.changed_keys(a_state(), command) == (key,)
