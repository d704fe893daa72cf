"""Tests the validation of services that pull with a registry secret, and of those secrets."""

import pytest
from warren.core.plans import services
from warren.core.specs import file_references, registry_credentials
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.services import RegistryAuth, Secret, ServiceSpec
from warren.testing.builders import a_secret, a_service, a_spec, a_state

STORED = RegistryAuth(username="deploy", password=Secret("hunter2"))
PULLING = a_spec(image="registry.example/web:1", registry_secret="registry")
GOOD = b'{"username": "deploy", "password": "hunter2"}'
OTHER = b'{"auths": {"other.example": {"username": "deploy", "password": "hunter2"}}}'
IN_THE_OPEN = (
    "web.registry_auth: is no longer accepted, because it would be stored in plaintext: create a "
    "secret with the username and password, and set registry_secret to its name"
)


def test_an_existing_secret_is_accepted() -> None:
    registry_credentials.check(PULLING, a_state(secrets=[a_secret("registry")]))


def test_a_missing_secret_is_reported_with_the_field() -> None:
    with pytest.raises(FailedPrecondition) as refused:
        services.check(PULLING, a_state())

    assert str(refused.value) == "web.registry_secret: secret registry not found"


def test_a_plaintext_password_is_rejected() -> None:
    with pytest.raises(InvalidInput) as refused:
        services.check(a_spec(registry_auth=STORED), a_state())

    assert str(refused.value) == IN_THE_OPEN


def test_a_stored_password_stays_until_a_secret_replaces_it() -> None:
    before = a_service(registry_auth=STORED)
    state = a_state(services=[before], secrets=[a_secret("registry")])

    kept = services.merge(before.spec, a_spec(replicas=5), ("replicas",))
    moved = services.merge(before.spec, PULLING, ("registry_secret",))

    services.check(kept, state)
    services.check(moved, state)
    assert (kept.registry_auth, kept.registry_secret) == (STORED, "")
    assert (moved.registry_auth, moved.registry_secret) == (None, "registry")


def test_a_password_together_with_a_secret_is_rejected() -> None:
    before = a_service(registry_auth=STORED)
    state = a_state(services=[before], secrets=[a_secret("registry")])
    given = a_spec(registry_auth=STORED, registry_secret="registry")

    after = services.merge(before.spec, given, ("registry_auth", "registry_secret"))

    with pytest.raises(InvalidInput, match=r"^web\.registry_auth: is no longer accepted, because"):
        services.check(after, state)


@pytest.mark.parametrize(
    ("before", "after", "speaks"),
    [
        (None, PULLING, True),
        (None, a_spec(), False),
        (PULLING, PULLING, False),
        (a_spec(image=PULLING.image), PULLING, True),
        (a_spec(image="registry.example/web:0", registry_secret="registry"), PULLING, True),
        (PULLING, a_spec(image=PULLING.image), False),
    ],
)
def test_credentials_are_checked_when_the_change_affects_pulls(
    before: ServiceSpec | None, after: ServiceSpec, speaks: bool
) -> None:
    assert bool(registry_credentials.changed_pulls(before, after)) is speaks


def test_a_secret_without_credentials_for_the_image_is_rejected_for_the_service() -> None:
    registry_credentials.check_service(PULLING, GOOD)
    with pytest.raises(InvalidInput) as refused:
        registry_credentials.check_service(PULLING, OTHER)

    assert str(refused.value) == (
        "web.registry_secret: secret registry has no credentials for registry registry.example, "
        "only for other.example"
    )


def test_a_value_that_a_service_could_not_pull_with_is_rejected_for_the_secret() -> None:
    services_there = [a_service(image=PULLING.image, registry_secret="registry"), a_service("db")]
    state = a_state(services=services_there)

    registry_credentials.check_secret(state, "registry", GOOD)
    registry_credentials.check_secret(state, "other", OTHER)
    with pytest.raises(InvalidInput) as refused:
        registry_credentials.check_secret(state, "registry", OTHER)

    assert str(refused.value) == (
        "registry.value: has no credentials for registry registry.example, only for "
        "other.example (service web uses it to pull its image)"
    )


def test_a_rollback_requires_the_revisions_secret() -> None:
    with pytest.raises(FailedPrecondition) as refused:
        file_references.require(a_state(), PULLING, "revision 1")

    assert str(refused.value) == "web: revision 1 refers to secret registry, which no longer exists"
