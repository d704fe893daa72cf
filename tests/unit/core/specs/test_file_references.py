"""Tests which versions a service's file references resolve to, and which are rejected."""

from dataclasses import replace
from typing import Any

import pytest
from warren.core.specs import file_references
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.secrets import ConfigReference, SecretReference
from warren.model.services import ServiceSpec
from warren.state.cluster import ClusterState
from warren.testing.builders import a_config, a_secret, a_spec, a_state

STATE = a_state(secrets=[a_secret(numbers=(1, 2, 3))], configs=[a_config("nginx", b"one", b"two")])


def spec(**values: Any) -> ServiceSpec:
    secrets = (SecretReference(name="db", **values),)
    return a_spec(secrets=secrets, configs=(ConfigReference(name="nginx"),))


def pins(spec: ServiceSpec) -> tuple[int, int]:
    return spec.secrets[0].pinned, spec.configs[0].pinned


def resolve(after: ServiceSpec, before: ServiceSpec | None = None, *given: str) -> tuple[int, int]:
    return pins(file_references.resolve(after, before, given, STATE))


def at_version(number: int, **values: Any) -> ServiceSpec:
    """Returns the spec as it was stored when that version was the latest."""
    found = spec(pinned=number, **values)
    return replace(found, configs=(ConfigReference(name="nginx", pinned=2),))


def test_a_reference_resolves_to_the_latest_version() -> None:
    assert resolve(spec()) == (3, 2)


def test_an_explicit_version_stays() -> None:
    assert resolve(spec(version=2)) == (2, 2)


def test_user_supplied_pins_are_ignored() -> None:
    assert resolve(spec(pinned=1)) == (3, 2)


def test_a_following_reference_moves_to_the_latest_version_when_reapplied() -> None:
    assert resolve(spec(), at_version(2), "secrets") == (3, 2)


def test_an_omitted_reference_stays() -> None:
    before = at_version(2)

    assert resolve(replace(before, replicas=5), before, "replicas") == (2, 2)


def test_a_non_following_reference_stays_until_the_service_changes() -> None:
    before = at_version(2, follow=False)

    assert resolve(spec(follow=False), before, "secrets", "configs") == (2, 2)
    assert resolve(replace(spec(follow=False), image="new"), before, "secrets", "image") == (3, 2)


def test_a_reference_does_not_stay_at_a_deleted_version() -> None:
    state = a_state(secrets=[a_secret(numbers=(2, 3))], configs=[a_config("nginx", b"1", b"2")])
    before = at_version(1, follow=False)

    assert pins(file_references.resolve(before, before, (), state)) == (3, 2)


@pytest.mark.parametrize(
    ("after", "refusal"),
    [
        (
            a_spec(secrets=(SecretReference(name="db"), SecretReference(name="x"))),
            "web.secrets[1].name: secret x not found",
        ),
        (
            a_spec(configs=(ConfigReference(name="db"),)),
            "web.configs[0].name: config db not found",
        ),
        (
            spec(version=9),
            "web.secrets[0].version: secret db has no version 9 (available: 1, 2, 3)",
        ),
    ],
)
def test_a_missing_file_is_rejected_with_its_field(after: ServiceSpec, refusal: str) -> None:
    with pytest.raises(FailedPrecondition) as error:
        file_references.resolve(after, None, (), STATE)

    assert str(error.value) == refusal


@pytest.mark.parametrize(
    ("target", "path"),
    [
        ("", "/run/secrets/db"),
        ("tls.key", "/run/secrets/tls.key"),
        ("a/b", "/run/secrets/a/b"),
        ("/run/secrets/x", "/run/secrets/x"),
        ("/etc/ssl/tls.key", "/etc/ssl/tls.key"),
    ],
)
def test_a_secret_is_under_its_root_unless_its_path_is_absolute(target: str, path: str) -> None:
    reference = SecretReference(name="db", target=target, pinned=1)
    file_references.check(a_spec(secrets=(reference,)), STATE)

    assert file_references.path_of(reference) == path


@pytest.mark.parametrize(
    ("target", "refusal"),
    [
        ("/proc/x", "is inside /proc, where a secret cannot be mounted"),
        ("/sys", "is inside /sys, where a secret cannot be mounted"),
        ("../x", "is not a normalized path: remove empty, . and .. components"),
        ("/run/secrets/../../etc/x", "is not a normalized path: remove empty, . and .. components"),
        ("a//b", "is not a normalized path: remove empty, . and .. components"),
        ("/run/secrets/", "is not a normalized path: remove empty, . and .. components"),
        ("/run/secrets", "is the secrets directory itself"),
    ],
)
def test_invalid_secret_targets_are_rejected(target: str, refusal: str) -> None:
    reference = SecretReference(name="db", target=target, pinned=1)

    with pytest.raises(InvalidInput) as error:
        file_references.check(a_spec(secrets=(reference,)), STATE)

    assert str(error.value) == f"web.secrets[0].target: {target!r} {refusal}"


@pytest.mark.parametrize("target", ["/proc/x", "/sys", "/dev/x", "/run/secrets/x"])
def test_a_config_cannot_target_a_system_path(target: str) -> None:
    reference = ConfigReference(name="nginx", target=target, pinned=1)

    with pytest.raises(InvalidInput, match=r"web\.configs\[0\]\.target: .* is inside /"):
        file_references.check(a_spec(configs=(reference,)), STATE)


@pytest.mark.parametrize(
    ("targets", "refusal"),
    [
        (("a", "/run/secrets/a"), "/run/secrets/a is already the target of secrets[0]"),
        (("a", "a/b"), "/run/secrets/a/b overlaps /run/secrets/a, the target of secrets[0]"),
        (("a/b", "a"), "/run/secrets/a overlaps /run/secrets/a/b, the target of secrets[0]"),
    ],
)
def test_two_files_cannot_have_overlapping_targets(targets: tuple[str, ...], refusal: str) -> None:
    secrets = tuple(SecretReference(name="db", target=each, pinned=1) for each in targets)

    with pytest.raises(InvalidInput) as error:
        file_references.check(a_spec(secrets=secrets), STATE)

    assert str(error.value) == f"web.secrets[1].target: {refusal}"


def test_a_config_with_an_invalid_template_is_rejected() -> None:
    state: ClusterState = a_state(configs=[a_config("nginx", b"{{ node.colour }}")])
    reference = ConfigReference(name="nginx", template=True, pinned=1)

    with pytest.raises(InvalidInput, match=r"^web\.configs\[0\]\.template: config nginx has "):
        file_references.check(a_spec(configs=(reference,)), state)
