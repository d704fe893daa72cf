"""Tests who may write a custom resource's status and finish its deletion."""

from collections.abc import Iterator
from datetime import timedelta

import pytest
from warren.client import Client, connect
from warren.model.accesses import AccessRole
from warren.model.custom_resources import CustomResourceStatus
from warren.model.errors import FailedPrecondition, InvalidInput, PermissionDenied
from warren.pki import certificates

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.manager.gateway.gateway_kit import a_site
from tests.unit.sdk.sdk_kit import KIND, define, put, save_context

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]

DAY = timedelta(days=1)


@pytest.fixture
def root(endpoint: str) -> Iterator[Client]:
    with connect(endpoints=[endpoint]) as client:
        define(client)
        yield client


@pytest.mark.parametrize("dry_run", [False, True])
def test_an_operator_who_controls_another_kind_is_told_which_command_to_run(
    manager: InMemoryManager, root: Client, dry_run: bool
) -> None:
    status = CustomResourceStatus(observed_version=put(root))
    root.delete_custom_resource(KIND, "shop")
    advice = "warren access issue website-controller --role deployer --controls website$"

    with connect(context=save_context(manager, root, "anna", AccessRole.OPERATOR, "db")) as anna:
        with pytest.raises(PermissionDenied, match=advice):
            anna.set_custom_resource_status(KIND, "shop", status, dry_run=dry_run)
        with pytest.raises(PermissionDenied, match=advice):
            anna.finish_custom_resource_deletion(KIND, "shop", dry_run=dry_run)


def test_a_renewed_certificate_still_controls_its_kinds(
    manager: InMemoryManager, root: Client
) -> None:
    status = CustomResourceStatus(observed_version=put(root))
    context = save_context(manager, root, "robot", AccessRole.DEPLOYER, KIND, "db", KIND)

    with connect(context=context) as robot:
        robot.renew_access(certificates.signing_request(certificates.new_key(), "robot"))
        changed = robot.set_custom_resource_status(KIND, "shop", status).changed

    assert (changed, [each.controls for each in root.list_accesses()]) == (True, [("db", KIND)])


@pytest.mark.parametrize(
    ("role", "kinds", "message"),
    [
        (
            AccessRole.VIEWER,
            [KIND],
            "requires the role deployer or operator, but the role is viewer",
        ),
        (AccessRole.DEPLOYER, ["Website"], "Website"),
        (AccessRole.DEPLOYER, [f"k{number}" for number in range(101)], "at most 100 kinds"),
    ],
)
def test_invalid_controls_issue_nothing(
    root: Client, role: AccessRole, kinds: list[str], message: str
) -> None:
    with pytest.raises(InvalidInput, match=f"^controls: .*{message}"):
        root.create_token("robot", role=role, valid=DAY, controls=kinds)

    assert root.list_accesses() == ()


@pytest.mark.parametrize("client_checks", [True, False])
def test_controls_are_refused_while_an_old_manager_remains(
    manager: InMemoryManager, root: Client, monkeypatch: pytest.MonkeyPatch, client_checks: bool
) -> None:
    manager.engines.current.known_version = 5
    if not client_checks:
        monkeypatch.setattr(root, "_fit", lambda *_: None)

    with pytest.raises(FailedPrecondition, match="controls: not all managers"):
        save_context(manager, root, "robot", AccessRole.OPERATOR, KIND)

    assert ("IssueOperatorCertificate" not in manager.calls) == client_checks


async def test_a_token_from_the_rest_api_controls_only_its_kinds() -> None:
    path = f"/custom-resources/{KIND}/shop"
    async with a_site() as site:
        admin = await site.token("anna", "operator")
        await site.ask("PUT", f"/custom-resource-definitions/{KIND}", {}, authorization=admin)
        await site.ask("PUT", path, {}, authorization=admin)
        status = {
            "observed_version": (await site.ask("GET", path, authorization=admin)).body["version"]
        }
        body = {"name": "robot", "role": "deployer", "controls": [KIND]}
        robot = (
            f"Bearer {(await site.ask('POST', '/tokens', body, authorization=admin)).body['text']}"
        )

        denied = await site.ask("PUT", f"{path}/status", status, authorization=admin)
        allowed = await site.ask("PUT", f"{path}/status", status, authorization=robot)

    assert (denied.status, allowed.status) == (403, 200)
    assert "warren token create website-controller --role deployer" in str(denied.body)
