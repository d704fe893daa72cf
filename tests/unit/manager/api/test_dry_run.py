"""Tests dry runs of a stack whose secrets, configs and volumes do not exist yet."""

import pytest
from warren.api import convert, warren_pb2
from warren.manager.api.services import ServicesApi
from warren.manager.authorization import ROOT
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.secrets import ConfigReference, SecretReference
from warren.model.services import ServiceMode, ServiceSpec
from warren.model.views import ServiceApplied
from warren.model.volumes import MountSpec
from warren.testing.builders import a_spec

from tests.unit.manager.manager_kit import Kit, a_kit

FIELDS = ("image", "mode", "secrets", "configs", "mounts", "registry_secret")
STACK = a_spec(
    secrets=(SecretReference(name="db"), SecretReference(name="key", version=3)),
    configs=(ConfigReference(name="ini", template=True),),
    mounts=(MountSpec(source="data", target="/data"),),
    registry_secret="registry",
)


async def check(kit: Kit, spec: ServiceSpec, *, foresee: bool = True) -> ServiceApplied:
    request = warren_pb2.ApplyServiceRequest(
        spec=convert.to_message(spec), fields=FIELDS, dry_run=True, foresee=foresee
    )
    return convert.from_message(
        await ServicesApi(kit.context).apply_service(request, ROOT), ServiceApplied
    )


async def test_a_plan_assumes_and_lists_missing_dependencies() -> None:
    async with a_kit() as kit:
        applied = await check(kit, STACK)

    assert applied.warnings == (
        "web: secret db does not exist yet",
        "web: secret key does not exist yet",
        "web: config ini does not exist yet",
        "web: secret registry does not exist yet",
        "web: volume data does not exist yet",
    )
    assert applied.changed
    assert applied.plan != ()
    assert kit.context.store.state.secrets == {}


async def test_a_global_service_may_have_a_volume_that_does_not_exist_yet() -> None:
    async with a_kit() as kit:
        mounts = (MountSpec(source="data", target="/data"),)

        applied = await check(kit, a_spec(mode=ServiceMode.GLOBAL, mounts=mounts))

    assert applied.warnings == ("web: volume data does not exist yet",)


async def test_other_dry_runs_reject_missing_dependencies() -> None:
    async with a_kit() as kit:
        with pytest.raises(FailedPrecondition, match="secret db not found"):
            await check(kit, STACK, foresee=False)


async def test_an_invalid_spec_is_still_rejected() -> None:
    async with a_kit() as kit:
        with pytest.raises(InvalidInput, match="is inside /proc"):
            await check(kit, a_spec(secrets=(SecretReference(name="db", target="/proc/x"),)))
