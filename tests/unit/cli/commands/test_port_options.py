"""Tests port ranges, port addresses and host networking from the command line."""

from pathlib import Path

import pytest
from warren.model.services import Port

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run


def test_ranges_and_addresses_are_given_and_listed_as_in_docker(
    warren: Run, manager: InMemoryManager
) -> None:
    ports = ("-p", "127.0.0.1:9090:8080", "-p", "10000-20000:10000-20000/udp")

    created = warren("service", "create", "media", "media:1", *ports, "--security-groups", "44")

    assert (created.code, manager.state.services["media"].spec.security.groups) == (0, ("44",))
    listed = warren("service", "ls").out
    assert "127.0.0.1:9090->8080/tcp 10000-20000->10000-20000/udp" in listed


def test_a_dry_run_says_that_no_node_allows_host_networking(warren: Run, tmp_path: Path) -> None:
    file = tmp_path / "web.yml"
    file.write_text("{name: web, image: 'web:1', network_mode: host}\n")

    ran = warren("apply", "-f", str(file), "--dry-run")

    assert "no node lets tasks use the host network (allow_host_network)" in ran.out


def test_a_compose_service_can_move_to_the_host_network(
    warren: Run, manager: InMemoryManager, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    text = "name: shop\nservices:\n  web: {image: 'web:1', ports: ['81:80']MORE}\n"
    Path("compose.yaml").write_text(text.replace("MORE", ""))
    warren("compose", "up")
    Path("compose.yaml").write_text(text.replace("MORE", ", network_mode: host"))

    ran = warren("compose", "up", "--detach")

    spec = manager.state.services["shop-web"].spec
    assert ran.code == 0, ran.err
    assert (spec.ports, spec.allow_from, spec.open_ports) == ((Port(target=80),), (), False)
