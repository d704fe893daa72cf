"""Tests warren_identity_ca, warren_identity_info, and the identity CA in rotate-ca.yml."""

from warren.model.proxies import ProxySettings
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task

WEB = a_spec("web", proxy=ProxySettings())


def test_the_ca_is_rotated_unless_checked_or_young(call: Call, manager: InMemoryManager) -> None:
    manager.put(WEB)

    info, checked, young, rotated = call(
        task("warren_identity_info", {"service": "web"}),
        task("warren_identity_ca", {}, check=True),
        task("warren_identity_ca", {"max_age": "1d"}),
        task("warren_identity_ca", {}),
    ).results

    assert [each["changed"] for each in (checked, young, rotated)] == [True, False, True]
    assert info["ca"] == checked["ca"] == young["ca"]
    assert info["ca"]["certificates"] not in rotated["ca"]["certificates"]
    assert rotated["ca"]["rotation"] is None
    assert [(each["name"], each["state"]) for each in info["identities"]] == [("web.1", "valid")]


def test_the_playbook_can_rotate_the_identity_ca_alone(
    playbook: Play, manager: InMemoryManager
) -> None:
    manager.put(WEB)
    before = manager.state.cluster

    played = playbook("rotate-ca.yml", "-e", "warren_ca_kind=identity")

    after = manager.state.cluster
    assert "the identity CA was rotated" in played.output
    assert after.identity_ca.key != before.identity_ca.key
    assert after.ca_certificate == before.ca_certificate


def test_nothing_changes_on_managers_of_an_older_release(
    call: Call, manager: InMemoryManager
) -> None:
    manager.faults.unimplemented = {"GetIdentityCa", "RotateIdentityCa"}

    (result,) = call(task("warren_identity_ca", {})).results

    assert (result["changed"], result["ca"]["exists"]) == (False, False)
