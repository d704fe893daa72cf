"""Tests identity providers in declarations, and sign-ins in the CLI's output."""

import json
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
import yaml
from warren.manager.gateway.gateway import Gateway
from warren.model.accesses import AccessRole, ProviderLogin
from warren.model.identity_providers import UsedToken
from warren.state.commands import AddLogin, Transaction
from warren.testing.builders import an_access

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

ISSUER = "https://id.example"
RULES = [{"when": "true", "role": "viewer"}]
STAFF = {"name": "staff", "issuer": ISSUER, "client_id": "warren", "rules": RULES}


@pytest.fixture(autouse=True)
def without_listener(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Gateway, "_reconcile", AsyncMock())


def apply(warren: Run, directory: Path, providers: list[object], *options: str) -> CliResult:
    path = directory / "cluster.yml"
    settings = {"identity_providers": providers, "gateway_port": 7442}
    path.write_text(yaml.safe_dump({"cluster": settings}))
    return warren("apply", "-f", str(path), *options)


def sign_in(manager: InMemoryManager) -> None:
    now = datetime.now(UTC)
    access = replace(
        an_access("staff:shop/web", role=AccessRole.VIEWER),
        id="0123abcd",
        expires_at=now + timedelta(hours=1),
        login=ProviderLogin(provider="staff", issuer=ISSUER, sub="7", rule="true"),
    )
    command = AddLogin(access=access, token=UsedToken(digest="a", kept_until=access.expires_at))
    manager.commit(Transaction(commands=(command,), by=access.name, now=now))


def test_a_declaration_says_how_many_credentials_it_revokes(warren: Run, manager, tmp_path) -> None:
    apply(warren, tmp_path, [STAFF])
    sign_in(manager)
    warning = "this revokes 1 credential of identity provider staff"

    plan = apply(warren, tmp_path, [], "--dry-run")
    kept = list(manager.state.accesses)
    done = apply(warren, tmp_path, [])

    assert [warning in each.out + each.err for each in (plan, done)] == [True, True]
    assert (kept, manager.state.accesses) == (["0123abcd"], {})
    assert "cluster changed (identity_providers, revoked credentials 1)" in warren("audit").out


def test_a_sign_in_is_shown_and_revoked_by_its_name(warren: Run, manager, tmp_path: Path) -> None:
    apply(warren, tmp_path, [STAFF])
    sign_in(manager)

    (listed,) = json.loads(warren("access", "ls", "-o", "json").out)

    assert listed["login"] == {"provider": "staff", "issuer": ISSUER, "sub": "7"}
    assert f"access 0123abcd issued (issuer {ISSUER}, sub 7)" in warren("audit").out
    assert f"staff ({ISSUER})" in warren("cluster", "info").out
    assert (warren("access", "revoke", "staff:shop/web").code, manager.state.accesses) == (0, {})


def test_providers_are_refused_until_all_managers_are_upgraded(warren, manager, tmp_path) -> None:
    manager.downgrade_managers(6)

    result = apply(warren, tmp_path, [STAFF])

    assert (result.code, manager.state.cluster.spec.identity_providers) == (1, ())
    assert "cluster.identity_providers" in result.err
    assert "upgrade" in result.err
