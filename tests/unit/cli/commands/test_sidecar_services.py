"""Tests services with sidecars from the command line, against an in-memory manager."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.model.checks import HealthCheck, TcpCheck
from warren.model.images import ImageFindings
from warren.model.sidecars import Sidecar
from warren.model.tasks import Health

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

TUNNEL = {"name": "tunnel", "image": "tunnel:1"}
WORK = {"type": "tmpfs", "source": "work", "target": "/work"}
Apply = Callable[..., CliResult]


@pytest.fixture
def apply(warren: Run, tmp_path: Path) -> Apply:
    """Returns a function that applies the service `web` with the given sidecars and keys."""

    def call(*sidecars: dict[str, Any], options: tuple[str, ...] = (), **keys: Any) -> CliResult:
        service = {"name": "web", "image": "web:1", "sidecars": list(sidecars), **keys}
        (tmp_path / "web.yml").write_text(yaml.safe_dump({"service": service}))
        return warren("apply", "-f", str(tmp_path / "web.yml"), "--detach", *options)

    return call


@pytest.fixture
def put_secret(warren: Run, tmp_path: Path) -> Callable[[str], None]:
    """Returns a function that stores a version of the secret `key`."""

    def call(value: str) -> None:
        (tmp_path / "key.yml").write_text(yaml.safe_dump({"secrets": {"key": {"value": value}}}))
        assert warren("apply", "-f", str(tmp_path / "key.yml"), "--detach").code == 0

    return call


@pytest.mark.parametrize(
    ("sidecars", "message"),
    [
        ([TUNNEL, TUNNEL], "[1].name: the name tunnel is already used by sidecars[0]"),
        ([TUNNEL | {"name": "proxy"}], "[0].name: the name proxy is reserved for Warren"),
        ([TUNNEL | {"name": f"s{n}"} for n in range(33)], ": has 33 entries, but at most 32"),
        ([TUNNEL | {"once": True, "health": {"tcp": {"port": 1}}}], "[0].health: cannot be"),
        ([TUNNEL | {"once": True, "optional": True}], "[0].optional: cannot be combined with once"),
        ([TUNNEL | {"timeout": "1m"}], "[0].timeout: is only valid with once: true"),
        ([TUNNEL | {"health": {"tcp": {}}}], "[0].health.tcp.port: is required in a sidecar"),
        ([TUNNEL | {"health": {}}], "[0].health: requires one of http, tcp, exec"),
        ([TUNNEL | {"ports": [{"target": 80}]}], "[0].ports: "),
        ([TUNNEL | {"security": {"sysctls": {"net.core.somaxconn": "9"}}}], "[0].security.sysctls"),
        ([TUNNEL | {"secrets": [{"name": "no"}]}], "[0].secrets[0].name: secret no not found"),
        ([TUNNEL | {"registry_secret": "no"}], "[0].registry_secret: secret no not found"),
        (
            [TUNNEL | {"mounts": [{"source": "no", "target": "/d"}]}],
            "[0].mounts[0].source: volume no not found",
        ),
        ([TUNNEL | {"mounts": [WORK | {"source": "../x"}]}], "[0].mounts[0].source: '../x' must"),
        (
            [TUNNEL | {"mounts": [WORK | {"size": 1024}, WORK | {"target": "/b", "size": 2048}]}],
            "[0].mounts[1].size: differs from web.sidecars[0].mounts[0].size",
        ),
        (
            [TUNNEL | {"resources": {"limits": {"cpus": 1}, "reservations": {"cpus": 2}}}],
            "[0].resources.limits.cpus: 1 is less than the reservation of 2",
        ),
    ],
)
def test_an_invalid_sidecar_is_refused_with_its_path(
    apply: Apply, manager: InMemoryManager, sidecars: list[dict[str, Any]], message: str
) -> None:
    refused = apply(*sidecars)

    assert f"web.sidecars{message}" in refused.err
    assert not manager.state.services


def test_images_without_a_common_architecture_are_refused(
    apply: Apply, manager: InMemoryManager
) -> None:
    manager.hosts.image_findings["web:1"] = ImageFindings(digest="", architectures=("amd64",))
    manager.hosts.image_findings["tunnel:1"] = ImageFindings(digest="", architectures=("arm64",))

    refused = apply(TUNNEL)

    assert "no CPU architecture in common (web:1: amd64; tunnel:1: arm64)" in refused.err


def test_a_sidecar_is_resolved_and_pinned_and_applying_it_again_changes_nothing(
    apply: Apply, manager: InMemoryManager, put_secret: Callable[[str], None]
) -> None:
    findings = ImageFindings(digest=f"sha256:{'a' * 64}", architectures=("amd64", "arm64"))
    manager.hosts.image_findings |= {"web:1": findings, "tunnel:1": findings}
    put_secret("one")
    sidecar = TUNNEL | {"secrets": [{"name": "key"}]}
    apply(sidecar, resolve=True)

    again = apply(sidecar, resolve=True)

    (stored,) = manager.state.services["web"].spec.sidecars
    assert (stored.image, stored.secrets[0].pinned) == (f"tunnel:1@{findings.digest}", 1)
    assert stored.architectures == findings.architectures
    assert "unchanged" in again.out


def test_a_secret_of_a_sidecar_is_kept_and_its_new_version_rolls_out(
    warren: Run, apply: Apply, manager: InMemoryManager, put_secret: Callable[[str], None]
) -> None:
    put_secret("one")
    apply(TUNNEL | {"secrets": [{"name": "key"}]})

    put_secret("two")

    service = manager.state.services["web"]
    assert (service.revision, service.spec.sidecars[0].secrets[0].pinned) == (2, 2)
    assert "is used by service web" in warren("secret", "rm", "key").err


def test_a_dry_run_shows_the_changed_key_of_a_sidecar(apply: Apply) -> None:
    apply(TUNNEL)

    planned = apply(TUNNEL | {"image": "tunnel:2"}, options=("--dry-run",))

    (line,) = (line for line in planned.out.splitlines() if "sidecars" in line)
    assert all(part in line for part in ("sidecars[0].image", "tunnel:1", "tunnel:2"))


def test_ps_shows_the_last_line_of_a_failed_sidecar(warren: Run, manager: InMemoryManager) -> None:
    warren("service", "create", "web", "web:1", "--sidecars", "tunnel,image=tunnel:1")
    message = "not ready: web.1/tunnel: exit code 1"

    manager.change_task("web.1", message=message, health=Health.UNHEALTHY, last_log="no route")

    assert f"{message}; last log line: no route" in warren("ps", "web").out


def test_the_option_takes_nested_keys(warren: Run, manager: InMemoryManager) -> None:
    given = "tunnel,image=tunnel:1,health.tcp.port=5432,env.A.B=1,args=-v,args=x"

    warren("service", "create", "web", "web:1", "--sidecars", given, "--detach")

    expected = Sidecar(name="tunnel", image="tunnel:1", env={"A.B": "1"}, args=("-v", "x"))
    health = HealthCheck(tcp=TcpCheck(port=5432))
    assert manager.state.services["web"].spec.sidecars == (replace(expected, health=health),)


@pytest.mark.parametrize(
    "command",
    [("logs", "web"), ("logs", "web.1"), ("exec", "-n", "web", "true"), ("cp", "web:/a", "/b")],
)
def test_an_unknown_container_is_refused_with_the_known_ones(
    warren: Run, command: tuple[str, ...]
) -> None:
    warren("service", "create", "web", "web:1", "--sidecars", "tunnel,image=tunnel:1")

    refused = warren(command[0], "--container", "Tunnel", *command[1:])

    assert "has no sidecar Tunnel: its sidecars are tunnel" in refused.err


def test_a_proxy_has_logs_but_takes_no_commands_or_copies(warren: Run) -> None:
    warren("service", "create", "web", "web:1", "--proxy")

    logs = warren("logs", "--container", "proxy", "web")
    command = warren("exec", "--container", "proxy", "-n", "web", "true")
    copy = warren("cp", "--container", "proxy", "web:/a", "/b")

    assert (logs.code, logs.err) == (0, "")
    assert "commands and copies cannot use the proxy of web" in command.err
    assert copy.err == command.err
