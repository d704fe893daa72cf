"""Tests `warren identity` against an in-memory manager."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from warren.cli.commands.identity import NO_CA
from warren.model.pem import certificates_in
from warren.model.proxies import ProxySettings
from warren.pki import certificates
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run
from tests.unit.manager.identity_kit import with_identity_ca

WEB = a_spec("web", replicas=3, proxy=ProxySettings())


def test_a_cluster_without_identities_has_no_ca(warren: Run, manager: InMemoryManager) -> None:
    manager.put(a_spec("plain"))

    assert warren("identity", "rotate-ca") == CliResult(0, f"unchanged: {NO_CA}\n", "")
    assert warren("identity", "ca", "--pem") == CliResult(1, "", f"warren: {NO_CA}\n")
    assert json.loads(warren("identity", "ca", "-o", "json").out)["exists"] is False
    assert warren("identity", "ls", "-q").out == ""
    assert "service db not found" in warren("identity", "ls", "db").err


def test_identities_are_listed_with_the_configured_lifetime(
    warren: Run, manager: InMemoryManager
) -> None:
    updated = warren("cluster", "update", "--identity-lifetime", "2h")
    manager.put(WEB)

    listed = json.loads(warren("identity", "ls", "web", "-o", "json").out)

    assert "identity_lifetime" in updated.out
    assert [(each["name"], each["state"], each["spiffe_id"]) for each in listed] == [
        (f"web.{slot}", "valid", "spiffe://c1/service/web") for slot in (1, 2, 3)
    ]
    issued_at, expires_at = (
        datetime.fromisoformat(listed[0][k]) for k in ("issued_at", "expires_at")
    )
    assert expires_at - issued_at == timedelta(hours=2)
    assert "valid for 2h" in warren("identity", "ca").out


@pytest.mark.parametrize("lifetime", ["29s", "366d"])
def test_a_lifetime_out_of_range_is_refused(warren: Run, lifetime: str) -> None:
    refused = warren("cluster", "update", "--identity-lifetime", lifetime)

    assert f"identity_lifetime: {lifetime} is not between 30s and 365d" in refused.err


def test_a_rotation_replaces_the_ca_and_is_audited(warren: Run, manager: InMemoryManager) -> None:
    manager.put(WEB)
    before = warren("identity", "ca", "--pem").out

    tried = warren("identity", "rotate-ca", "--dry-run")
    young = warren("identity", "rotate-ca", "--older-than", "1d")
    unchanged = warren("identity", "ca", "--pem").out
    rotated = warren("identity", "rotate-ca")

    (after,) = certificates_in(warren("identity", "ca", "--pem").out)
    assert (tried.out, young.out) == ("the identity CA would be rotated (dry run)\n", "unchanged\n")
    assert rotated.out.endswith("the identity CA was replaced\n")
    assert unchanged == before != after
    assert "asked for a new identity CA" in manager.state.audit.line
    assert "PRIVATE" not in manager.state.audit.line + warren("identity", "ca", "-o", "json").out


def test_both_cas_are_exported_during_an_overlap(warren: Run, manager: InMemoryManager) -> None:
    manager.put(WEB)

    started = warren("identity", "rotate-ca", "--overlap", "1d")
    _, new = certificates_in(warren("identity", "ca", "--pem").out)
    warren("identity", "rotate-ca")

    assert "the new CA starts signing at" in started.out
    assert warren("identity", "ca", "--pem").out == new


def test_a_rotation_waits_for_a_disconnected_node_until_its_tasks_are_lost(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(WEB)
    manager.disconnect("m3")

    stalled = warren("identity", "rotate-ca", "--wait-timeout", "400ms")
    manager.crash("m3")
    resumed = warren("identity", "rotate-ca")

    assert stalled.code != 0
    assert stalled.err.endswith("nodes whose tasks do not trust the new CA yet: m3\n")
    assert resumed.out.endswith("the identity CA was replaced\n")


def test_a_locked_cluster_issues_identities(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    key = tmp_path / "key"
    key.write_text("correct horse battery staple")
    warren("cluster", "autolock", "on", "--key-file", str(key))
    manager.restart_managers("m1", "m2", "m3")

    manager.put(WEB)

    assert manager.locked() == ["m1", "m2", "m3"]
    assert warren("identity", "ls").out.count(" valid ") == 3


def test_cluster_info_warns_of_a_ca_that_nears_its_end(
    warren: Run, manager: InMemoryManager
) -> None:
    created_at = datetime.now(UTC) - certificates.CA_LIFETIME + timedelta(days=30)
    manager.state = with_identity_ca(manager.state, created_at)

    assert "warning: the identity CA expires at" in warren("cluster", "info").err
