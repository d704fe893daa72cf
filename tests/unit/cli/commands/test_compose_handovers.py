"""Tests moving ports, routes and aliases between services that `up` deploys at different times."""

from pathlib import Path

import pytest

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

CLAIMS = {
    "ports": "ports: ['8080:80']",
    "routes": "x-warren: {ports: [{target: 80}], routes: [{host: shop.example.org, tls: 'off'}]}",
    "aliases": "x-warren: {aliases: [shop-front]}",
}


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def up(warren: Run, **services: str) -> CliResult:
    lines = "".join(f"  {name}: {{{keys}}}\n" for name, keys in services.items())
    Path("compose.yaml").write_text(f"name: shop\nservices:\n{lines}")
    return warren("compose", "up", "-d", "--wait-timeout", "20s")


@pytest.mark.parametrize("key", CLAIMS)
@pytest.mark.parametrize("taker", ["first", "second"])
def test_an_item_moves_to_a_service_that_is_deployed_earlier(
    warren: Run, manager: InMemoryManager, key: str, taker: str
) -> None:
    plain = {
        "first": "image: 'a:1'",
        "second": "image: 'b:1', depends_on: [first]",
        "third": "image: 'c:1', depends_on: [second]",
    }
    assert up(warren, **plain | {"third": f"{plain['third']}, {CLAIMS[key]}"}).code == 0
    (held,) = getattr(manager.state.services["shop-third"].spec, key)

    ran = up(warren, **plain | {taker: f"{plain[taker]}, {CLAIMS[key]}"})

    assert ran.code == 0, ran.err
    assert getattr(manager.state.services["shop-third"].spec, key) == ()
    assert getattr(manager.state.services[f"shop-{taker}"].spec, key) == (held,)
    assert "shop-third: unchanged" not in ran.out


def test_a_port_that_no_other_service_takes_stays_if_a_dependency_fails(
    warren: Run, manager: InMemoryManager
) -> None:
    job = "x-warren: {job: {backoff_limit: 0}}"
    web = "image: 'web:1', depends_on: {migrate: {condition: service_completed_successfully}}"
    up(warren, migrate=f"image: 'migrate:1', {job}", web=f"{web}, ports: ['8080:80']")

    ran = up(warren, migrate=f"image: 'fails:1', {job}", web=f"{web}, ports: ['8081:80']")

    assert ran.code == 1
    assert [port.published for port in manager.state.services["shop-web"].spec.ports] == [8080]
