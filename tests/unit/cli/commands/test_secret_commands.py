"""Tests `warren secret` and `warren config` against an in-memory manager."""

import io
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml
from warren.model.secrets import ConfigReference, SecretReference
from warren.model.services import ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

MARKER = "marker-7e21c0"


def typed(monkeypatch: pytest.MonkeyPatch, data: bytes) -> None:
    """Provides `data` on a standard input that is not a terminal."""
    stdin = SimpleNamespace(buffer=io.BytesIO(data), isatty=lambda: False)
    monkeypatch.setattr("sys.stdin", stdin)


def test_a_secret_is_created_from_a_file_rotated_from_stdin_and_removed(
    warren: Run, manager: InMemoryManager, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "value"
    file.write_bytes(b"\0one\n")

    created = warren("secret", "create", "db", "--from-file", str(file), "-l", "team=a")
    typed(monkeypatch, b"two")
    rotated = warren("secret", "rotate", "db")
    typed(monkeypatch, b"two")
    again = warren("secret", "rotate", "db", "--from-file", "-")
    removed = warren("secret", "rm", "db")

    assert created == CliResult(0, "db: created, version 1\n", "")
    assert rotated == CliResult(0, "db: changed, version 2\n", "")
    assert again == CliResult(0, "db: unchanged, version 2\n", "")
    assert removed == CliResult(0, "db: removed\n", "")
    assert manager.state.secrets == {}


def test_a_service_references_its_registry_secret(warren: Run, manager: InMemoryManager) -> None:
    value = f'{{"username": "deploy", "password": "{MARKER}"}}'
    early = warren("service", "create", "web", "web:1", "--registry-secret", "registry")
    warren("secret", "create", "registry", "--from-literal", value)

    created = warren("service", "create", "web", "web:1", "--registry-secret", "registry")
    shown = warren("service", "inspect", "web")
    malformed = warren("secret", "rotate", "registry", "--from-literal", MARKER)
    kept = warren("secret", "rm", "registry")

    assert early.err == "warren: web.registry_secret: secret registry not found\n"
    assert created.code == 0, created.err
    assert yaml.safe_load(shown.out)["registry_secret"] == "registry"
    assert malformed.err.startswith("warren: registry.value: is not valid JSON: ")
    assert kept.err == "warren: secret registry is used by service web\n"
    assert MARKER not in shown.out + malformed.err
    assert manager.state.services["web"].spec.registry_secret == "registry"


def test_rotating_rolls_out_to_dependent_services_and_waits(
    warren: Run, manager: InMemoryManager
) -> None:
    warren("secret", "create", "db", "--from-literal", "one")
    created = warren("service", "create", "web", "web:1", "--secret", "db,target=p,mode=0440")

    dry = warren("secret", "rotate", "db", "--from-literal", "two", "--dry-run")
    rotated = warren("secret", "rotate", "db", "--from-literal", "two")

    assert created.code == 0, created.err
    assert dry == CliResult(0, "db: changed, version 2, rolling out to web (dry run)\n", "")
    assert (rotated.code, rotated.out) == (0, "db: changed, version 2, rolled out to web\n")
    service = manager.state.services["web"]
    assert service.spec.secrets == (SecretReference(name="db", target="p", mode="0440", pinned=2),)
    assert service.live_rollout is None


def test_no_command_shows_a_value(warren: Run, manager: InMemoryManager) -> None:
    warren("secret", "create", "db", "--from-literal", MARKER)
    manager.put(
        ServiceSpec(name="web", image="web:1", secrets=(SecretReference(name="db", pinned=1),))
    )

    runs = [
        warren("secret", "ls"),
        warren("secret", "inspect", "db"),
        warren("secret", "rotate", "db", "--from-literal", MARKER),
        warren("secret", "inspect", "db", "-o", "json"),
        warren("service", "inspect", "web"),
        warren("secret", "rm", "db"),
    ]

    assert runs[0].out == (
        "NAME  VERSION  VERSIONS  UPDATED  SERVICES\ndb    1        1         1s       web\n"
    )
    shown = yaml.safe_load(runs[1].out)
    assert (shown["version"], shown["services"]) == (1, ["web"])
    assert runs[-1] == CliResult(1, "", "warren: secret db is used by service web\n")
    assert not [run for run in runs if MARKER in run.out + run.err]


@pytest.mark.parametrize(
    ("words", "refusal"),
    [
        (("secret", "create", "db", "--from-literal", ""), "db.value: must not be empty"),
        (("secret", "create", "db", "--from-file", "/nowhere/x"), "/nowhere/x: cannot read"),
        (("secret", "rotate", "db", "--from-literal", "x"), "secret db not found"),
        (("secret", "rm", "db"), "secret db not found"),
        (("config", "cat", "nginx"), "config nginx not found"),
        (("secret", "create", "D", "--from-literal", "x"), "secret.name: 'D' is not a DNS label"),
        (
            ("service", "create", "web", "web:1", "--secret", "db"),
            "web.secrets[0].name: secret db not found",
        ),
        (
            ("service", "create", "web", "web:1", "--secret", "db,mode=256"),
            "web.secrets[0].mode: '256' is not a file mode in quotes",
        ),
    ],
)
def test_bad_input_is_one_clear_line(
    warren: Run, manager: InMemoryManager, words: tuple[str, ...], refusal: str
) -> None:
    ran = warren(*words)

    assert (ran.code, ran.out) == (1, "")
    assert ran.err.startswith(f"warren: {refusal}")
    assert ran.err.count("\n") == 1
    assert manager.state.secrets == {}


def test_a_secret_is_created_once(warren: Run, manager: InMemoryManager) -> None:
    warren("secret", "create", "db", "--from-literal", "one")

    again = warren("secret", "create", "db", "--from-literal", "two")

    refusal = "warren: secret db already exists; use warren secret update to change it\n"
    assert again == CliResult(1, "", refusal)


def test_a_config_can_be_read(warren: Run, manager: InMemoryManager) -> None:
    warren("config", "create", "nginx", "--from-literal", "one\n")
    updated = warren("config", "update", "nginx", "--from-literal", "two\n")
    created = warren(
        "service", "create", "web", "web:1", "--config", "nginx,target=/etc/n,template=true"
    )

    assert updated == CliResult(0, "nginx: changed, version 2\n", "")
    assert warren("config", "cat", "nginx") == CliResult(0, "two\n", "")
    assert warren("config", "cat", "nginx", "--version", "1") == CliResult(0, "one\n", "")
    assert yaml.safe_load(warren("config", "inspect", "nginx").out)["data"] == "two\n"
    refusal = "warren: config nginx has no version 9; available versions: 1, 2\n"
    assert warren("config", "cat", "nginx", "--version", "9") == CliResult(1, "", refusal)
    assert created.code == 0, created.err
    assert manager.state.services["web"].spec.configs == (
        ConfigReference(name="nginx", target="/etc/n", template=True, pinned=2),
    )


def test_the_encryption_keys_are_rotated(warren: Run, manager: InMemoryManager) -> None:
    assert warren("secret", "rotate-key") == CliResult(
        0, "nothing to rotate: no secret is encrypted with a key that old\n", ""
    )
    warren("secret", "create", "db", "--from-literal", "one")
    before = manager.state.secret_keys

    assert warren("secret", "rotate-key") == CliResult(0, "re-encrypted 1 versions\n", "")

    assert before is not None
    assert manager.state.secret_keys is not None
    assert [each.id for each in manager.state.secret_keys.keys] != [each.id for each in before.keys]


def test_names_of_secrets_are_completed(warren: Run, manager: InMemoryManager) -> None:
    warren("secret", "create", "db", "--from-literal", "one")

    assert warren("__complete", "secret", "rm", "").out == "db\n"
