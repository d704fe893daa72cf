"""Tests `warren access` against an in-memory manager."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import yaml
from warren.pki import certificates

from tests.unit.cli.command import Run


def rows(printed: str) -> list[list[str]]:
    """Returns the user, ID and role in each row."""
    return [line.split()[:3] for line in printed.splitlines()[1:]]


def test_a_credential_is_issued_as_a_self_renewing_context(warren: Run, tmp_path: Path) -> None:
    file = tmp_path / "vera.yml"

    written = warren("access", "issue", "vera", "--role", "viewer", "--file", str(file))
    again = warren("access", "issue", "vera", "--file", str(file))
    printed = warren("access", "issue", "ben", "--valid", "365d")

    context, other = yaml.safe_load(file.read_text()), yaml.safe_load(printed.out)
    subject = certificates.subject_of(context["client_cert"])
    assert (written.code, written.out, file.stat().st_mode & 0o777) == (0, "", 0o600)
    assert (subject.name, subject.roles) == ("vera", ("viewer",))
    assert context["renew_at"] == certificates.renew_at(context["client_cert"]).isoformat()
    assert (again.code, again.err) == (1, f"warren: {file}: file already exists\n")
    assert certificates.subject_of(other["client_cert"]).roles == ("operator",)
    listed = rows(warren("access", "ls").out)
    assert [(user, role) for user, _, role in listed] == [("ben", "operator"), ("vera", "viewer")]


def test_credentials_are_revoked_by_user_or_id(warren: Run) -> None:
    warren("access", "issue", "ben")
    warren("access", "issue", "vera")
    ids = {user: access for user, access, _ in rows(warren("access", "ls").out)}

    by_id = warren("access", "revoke", ids["vera"])
    by_name = warren("access", "revoke", "ben")

    assert by_id.out == f"{ids['vera']}: 1 revoked\n"
    assert by_name.out == "ben: 1 revoked\n"


def test_a_mistyped_user_is_an_error_and_revokes_nothing(warren: Run) -> None:
    warren("access", "issue", "vera")

    mistyped = warren("access", "revoke", "vera", "verra")
    strange = warren("access", "revoke", "carl")

    assert (mistyped.code, mistyped.out) == (1, "")
    assert mistyped.err == "warren: credential verra not found; did you mean vera?\n"
    assert (strange.code, strange.err) == (1, "warren: credential carl not found\n")
    assert [role for _, _, role in rows(warren("access", "ls").out)] == ["operator"]


def test_a_legacy_certificate_is_revoked_by_user_name(warren: Run) -> None:
    refused = warren("access", "revoke", "--unlisted", "carl")
    again = warren("access", "revoke", "--unlisted", "carl")

    assert refused.out == "carl: certificates from version 0.1 are now rejected\n"
    assert (again.code, again.err) == (1, "warren: credential carl not found\n")


@pytest.mark.parametrize("words", [("--valid", "5s"), ("--role", "king")])
def test_invalid_credential_options_are_rejected(warren: Run, words: tuple[str, str]) -> None:
    assert warren("access", "issue", "ben", *words).code != 0


@pytest.mark.parametrize("words", [(), ("--unlisted",)])
def test_a_dry_run_of_a_repeated_revocation_fails_like_the_real_one(warren: Run, words) -> None:
    warren("access", "issue", "vera")
    warren("access", "revoke", "vera")

    dry = warren("access", "revoke", "vera", *words, "--dry-run")
    real = warren("access", "revoke", "vera", *words)

    assert (dry.code, dry.out, dry.err) == (real.code, real.out, real.err)
    assert dry.err == "warren: credential vera not found\n"


def test_a_final_date_is_listed_and_limits_a_token(warren: Run) -> None:
    warren("access", "issue", "ben", "--until", "2999-01-01T02:00+02:00")
    tomorrow = (datetime.now(UTC) + timedelta(days=1)).date()
    warren("token", "create", "ci", "--until", str(tomorrow))

    ben, ci = json.loads(warren("access", "ls", "-o", "json").out)
    assert ben["not_after"] == "2999-01-01T00:00:00.000Z"
    assert ci["expires_at"] == f"{tomorrow}T00:00:00.000Z"
    assert warren("access", "ls").out.splitlines()[1].endswith("2999-01-01 00:00+00:00")
    assert warren("access", "issue", "ben", "--until", "soon").code == 2
