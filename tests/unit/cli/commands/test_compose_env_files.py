"""Tests `env_file_secrets`, which stores the values of `env_file` as secrets."""

from pathlib import Path

import pytest
import yaml
from warren.model import containers
from warren.store.encryption import SecretCipher

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

ON = "x-warren: {env_file_secrets: true}"
WEB = "web: {image: 'web:1', env_file: web.env}"
LONG = "A" * 80


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def up(warren: Run, variables: str, *services: str, top: str = ON) -> CliResult:
    parsed = yaml.safe_load("\n".join(services or [WEB]))
    for each in parsed.values():
        if "mode" not in each.setdefault("x-warren", {}):
            each["x-warren"].update(drain_delay="1ms", update={"monitor": "1ms"})
    Path("compose.yaml").write_text(f"name: shop\n{top}\n{yaml.safe_dump({'services': parsed})}")
    Path("web.env").write_text(variables)
    return warren("compose", "up")


def environment(manager: InMemoryManager, container: str = "") -> dict[str, str]:
    """Returns the variables that a container gets, with the values of its secrets."""
    state = manager.state
    view = containers.by_name(state.services["shop-web"].spec)[container]
    found = dict(view.env)
    for each in view.secrets:
        (version,) = (v for v in state.secrets[each.name].versions if v.number == each.pinned)
        cipher = SecretCipher("c1", state.secret_keys)
        found[each.env] = cipher.open(each.name, version).decode()
    return found


def test_turning_it_on_keeps_the_environment_and_hides_the_values(
    warren: Run, manager: InMemoryManager
) -> None:
    variables = (
        'KEY=hunter1\nkey=hunter2\nK_EY=hunter3\nK.EY=hunter4\nEMPTY=\nPEM="hunter5\nb\n"\n'
        f"{LONG}1=hunter6\n{LONG}2=hunter7\nSAME=hunter8\nOWN=hunter9\nWARREN=hunter0\n密=hunter\n"
    )
    web = (
        "web: {image: 'web:1', env_file: web.env, environment: {OWN: own, SAME: hunter8},"
        " x-warren: {env: {WARREN: field}, secrets: []}}"
    )
    up(warren, variables, web, top="")
    before = environment(manager)

    ran = up(warren, variables, web)

    assert ran.code == 0, ran.err
    assert environment(manager) == before
    spec = manager.state.services["shop-web"].spec
    assert spec.env == {"EMPTY": "", "OWN": "own", "WARREN": "field"}
    shown = ran, warren("service", "inspect", "shop-web"), warren("compose", "convert")
    assert "hunter" not in str((shown, warren("secret", "ls", "-o", "json")))


def test_only_a_changed_value_rolls_the_service(warren: Run, manager: InMemoryManager) -> None:
    up(warren, "A=1\nB=2\n")

    same = up(warren, "B=2\nA=1\n")
    changed = up(warren, "A=1\nB=3\n")

    assert "changed" not in (same.out + same.err).replace("unchanged", "")
    assert "shop-web: changed, revision 2" in changed.out
    assert environment(manager) == {"A": "1", "B": "3"}
    assert warren("rollout", "rollback", "shop-web").code == 0
    assert environment(manager) == {"A": "1", "B": "2"}
    assert up(warren, "A=1\nB=3\n").code == 0
    assert environment(manager) == {"A": "1", "B": "3"}


def test_unused_secrets_are_removed(warren: Run, manager: InMemoryManager) -> None:
    counts = []
    for variables, top in (("A=1\nB=2\n", ON), ("A=1\n", ON), ("A=1\n", ""), ("A=1\n", ON)):
        ran = up(warren, variables, top=top)
        counts.append((ran.code, len(manager.state.secrets)))

    assert counts == [(0, 2), (0, 1), (0, 0), (0, 1)]
    assert (warren("compose", "down").code, len(manager.state.secrets)) == (0, 0)


@pytest.mark.parametrize(("top", "own"), [("", "true"), (ON, "false"), ("", "'${UNSET:-true}'")])
def test_the_key_of_a_service_overrides_that_of_the_project(
    warren: Run, manager: InMemoryManager, top: str, own: str
) -> None:
    web = f"web: {{image: 'web:1', env_file: web.env, x-warren: {{env_file_secrets: {own}}}}}"

    ran = up(warren, "A=1\n", web, "db: {image: 'db:1', env_file: web.env}", top=top)

    assert ran.code == 0, ran.err
    readable = [name for name, each in manager.state.services.items() if each.spec.env]
    assert readable == ["shop-web" if top else "shop-db"]


def test_a_sidecar_and_a_service_that_starts_later_get_the_new_values(
    warren: Run, manager: InMemoryManager
) -> None:
    services = (
        "db: {image: 'db:1', env_file: web.env}",
        "web: {image: 'web:1', env_file: web.env, depends_on: [db]}",
        "log: {image: 'log:1', env_file: web.env, network_mode: 'service:web', restart: always}",
    )
    up(warren, "A=1\nB=1\n", *services)

    ran = up(warren, "A=2\nC=1\n", *services)

    assert ran.code == 0, ran.err
    assert environment(manager) == environment(manager, "log") == {"A": "2", "C": "1"}
    assert len(manager.state.secrets) == 6


def test_hundreds_of_variables_are_stored(warren: Run, manager: InMemoryManager) -> None:
    variables = {f"V{number}": str(number) for number in range(300)}

    ran = up(warren, "".join(f"{name}={value}\n" for name, value in variables.items()))

    assert (ran.code, environment(manager)) == (0, variables)


@pytest.mark.parametrize(
    ("variables", "keys", "top", "code", "message"),
    [
        ("A=1", "", "x-warren: {env_file_secrets: maybe}", 1, "`maybe` is neither true nor false"),
        ("A=1", "", "x-warren: {env_file_secret: true}", 1, "did you mean env_file_secrets?"),
        ("A=" + "a" * 2**17, "", ON, 1, "is longer than 128 KiB, so it cannot be the value of A"),
        ("A=$(WARREN_SLOT)", "x-warren: {placeholders: true}", ON, 0, "A stays readable"),
        ("A=hunter2-a", "environment: {B: 'db://a:hunter2-a@db'}", ON, 0, "B stays readable"),
    ],
    ids=["value", "typo", "size", "placeholder", "copy"],
)
def test_what_cannot_be_stored_is_reported(
    warren: Run, variables: str, keys: str, top: str, code: int, message: str
) -> None:
    ran = up(warren, variables, f"web: {{image: 'web:1', env_file: web.env, {keys}}}", top=top)

    assert (ran.code, message in ran.err) == (code, True), ran.err


def test_a_run_cannot_override_a_variable_that_a_secret_sets(warren: Run) -> None:
    up(warren, "A=1", "web: {image: 'web:1', env_file: web.env, x-warren: {mode: job}}")

    ran = warren("job", "run", "shop-web", "--env", "A=2", "--dry-run")

    assert (ran.code, ran.err.partition(" by secret")[0]) == (1, "warren: env.A: is already set")
