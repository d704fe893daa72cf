"""Tests that a declaration is one log entry, or one entry per object with older managers."""

import pytest
from warren.api import convert, warren_pb2
from warren.manager.api.admission_policies import AdmissionPoliciesApi
from warren.manager.api.cluster import ClusterApi
from warren.manager.api.configs import ConfigsApi
from warren.manager.api.custom_resource_definitions import CustomResourceDefinitionsApi
from warren.manager.api.custom_resources import CustomResourcesApi
from warren.manager.api.declarations import DeclarationsApi
from warren.manager.api.imports import ImportsApi
from warren.manager.api.nodes import NodesApi
from warren.manager.api.routes import RoutesApi
from warren.manager.api.secrets import SecretsApi
from warren.manager.api.services import ServicesApi
from warren.manager.api.volumes import VolumesApi
from warren.manager.authorization import ROOT, ApiCaller
from warren.manager.workers.sessions import Sessions
from warren.model.errors import FailedPrecondition
from warren.model.provenance import ObjectKind
from warren.model.secrets import SecretReference, SecretSpec
from warren.testing.builders import a_spec

from tests.unit.manager.manager_kit import Kit, a_kit

CALLER = ApiCaller(name="alice", roles=ROOT.roles, call="one", origin="job 7")


def an_api(kit: Kit, services: ServicesApi | None = None) -> DeclarationsApi:
    context = kit.context
    parts = {
        ObjectKind.SECRET: SecretsApi(context),
        ObjectKind.CONFIG: ConfigsApi(context),
        ObjectKind.VOLUME: VolumesApi(context, Sessions()),
        ObjectKind.NODE: NodesApi(context),
        ObjectKind.CLUSTER: ClusterApi(context),
        ObjectKind.SERVICE: services or ServicesApi(context),
        ObjectKind.IMPORT: ImportsApi(context),
        ObjectKind.ROUTE: RoutesApi(context, Sessions()),
        ObjectKind.CUSTOM_RESOURCE_DEFINITION: CustomResourceDefinitionsApi(context),
        ObjectKind.CUSTOM_RESOURCE: CustomResourcesApi(context),
        ObjectKind.ADMISSION_POLICY: AdmissionPoliciesApi(context),
    }
    return DeclarationsApi(context, parts)


def a_request(
    value: bytes, replicas: int = 1, **more: object
) -> warren_pb2.ApplyDeclarationRequest:
    """Returns a request that declares the service `web` and the secret that it follows."""
    web = a_spec(replicas=replicas, secrets=(SecretReference(name="db"),))
    fields = ["name", "image", "replicas", "secrets"]
    secret = convert.to_message(SecretSpec(name="db"))
    return warren_pb2.ApplyDeclarationRequest(
        secrets=[warren_pb2.ApplySecretRequest(spec=secret, fields=["name"], value=value)],
        services=[warren_pb2.ApplyServiceRequest(spec=convert.to_message(web), fields=fields)],
        **more,
    )


async def test_a_secret_and_the_service_that_follows_it_change_in_one_entry() -> None:
    async with a_kit() as kit:
        api = an_api(kit)
        made = await api.apply_declaration(a_request(b"one", owner="shop"), CALLER)
        index = kit.state.index
        changed = await api.apply_declaration(a_request(b"two", 3), ApiCaller(name="bob"))

        web = kit.state.services["web"]
        assert (made.changed, changed.changed) == (True, True)
        assert kit.state.index == index + 1
        assert (web.spec.replicas, web.spec.secrets[0].pinned) == (3, 2)
        assert made.provenances == {}
        assert changed.provenances["service web"].origin == "job 7"
        assert web.provenance is not None
        assert (web.provenance.owner, web.provenance.changed_by) == ("shop", "bob")


async def test_another_attempt_of_a_call_changes_nothing_more() -> None:
    async with a_kit() as kit:
        api = an_api(kit)
        await api.apply_declaration(a_request(b"one"), CALLER)
        index = kit.state.services["web"].version
        again = ApiCaller(name="alice", roles=ROOT.roles, call="one", attempt=2)

        answer = await api.apply_declaration(a_request(b"one"), again)

        assert answer.changed
        assert kit.state.services["web"].version == index


async def test_with_older_managers_objects_are_applied_one_by_one_without_an_owner() -> None:
    async with a_kit() as kit:
        api = an_api(kit)
        kit.log.known_version = 4

        await api.apply_declaration(a_request(b"one"), CALLER)
        with pytest.raises(FailedPrecondition, match="not all managers have been upgraded yet"):
            await api.apply_declaration(a_request(b"one", owner="shop"), CALLER)

        assert list(kit.state.secrets) == ["db"]
        assert kit.state.services["web"].provenance is None
