"""Tests that `warren compose` pins images, and follows their HEALTHCHECK and EXPOSE."""

import json
from datetime import timedelta
from pathlib import Path

import pytest
import yaml
from warren.client import rollouts
from warren.compose import images
from warren.manager.workers import image_inspector
from warren.model.image_settings import ImageSettings
from warren.model.images import ImageFindings
from warren.model.rollouts import UpdatePolicy

from tests.unit.images.image_kit import use_builder, write_files

ONE, TWO = ("sha256:" + digit * 64 for digit in "12")
CHECKED = ImageSettings(test=("CMD-SHELL", "probe"), interval=timedelta(seconds=7), retries=2)
ROUTE = {"routes": [{"host": "shop.example", "tls": "off"}]}


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(image_inspector, "CACHE_TTL", timedelta())


@pytest.fixture
def publish(manager):
    def point(digest, settings=ImageSettings(), tag="app:latest"):  # noqa: B008
        found = ImageFindings(digest=digest, settings=settings)
        manager.hosts.image_findings |= {tag: found, f"{tag}@{digest}": found}

    return point


@pytest.fixture
def up(warren):
    def run(*options, others=None, **keys):
        services = {"web": {"image": "app:latest", **keys}, **(others or {})}
        Path("compose.yaml").write_text(yaml.safe_dump({"name": "shop", "services": services}))
        result = warren("compose", "up", *options)
        assert result.code == 0, result.err
        return result

    return run


@pytest.fixture
def up_before_upgrade(up, monkeypatch):
    def run(**keys):
        with monkeypatch.context() as patch:
            patch.setattr(images, "is_supported", lambda _client: False)
            return up(**keys)

    return run


def spec(manager, name="web"):
    return manager.state.services[f"shop-{name}"].spec


def live_tasks(manager):
    return {task.id for task in manager.state.tasks.values() if task.wanted}


def test_a_moved_tag_changes_nothing_until_it_is_pulled(warren, manager, publish, up):
    publish(ONE)
    up()
    publish(TWO)

    up(environment={"A": "1"}, others={"worker": {"image": "docker.io/library/app"}})
    assert warren("compose", "down").code == 0
    up(others={"worker": {"image": "docker.io/library/app"}})

    assert spec(manager).image == f"app:latest@{ONE}"
    assert spec(manager, "worker").image == f"docker.io/library/app@{ONE}"


def test_pull_restarts_nothing_and_the_next_up_deploys_it(warren, manager, publish, up):
    publish(ONE)
    up()
    publish(TWO)
    tasks = live_tasks(manager)

    planned = warren("compose", "pull", "--dry-run", "-o", "json")
    assert "unchanged" in up().out
    pulled = warren("compose", "pull")
    assert live_tasks(manager) == tasks
    up()

    assert json.loads(planned.out) == [
        {"image": "app:latest", "changed": True, "digest": TWO, "previous": ONE, "problem": ""}
    ]
    assert pulled.out.splitlines()[0] == "image app:latest: 111111111111 -> 222222222222"
    assert spec(manager).image == f"app:latest@{TWO}"


@pytest.mark.parametrize(
    ("options", "keys", "digest"),
    [
        (("--pull",), {}, TWO),
        (("--pull", "always"), {}, TWO),
        (("--pull", "web"), {}, TWO),
        ((), {"pull_policy": "always"}, TWO),
        ((), {"pull_policy": "daily"}, TWO),
        ((), {"x-warren": {"resolve": True}}, TWO),
        (("--pull", "missing"), {"pull_policy": "always"}, ONE),
        (("--pull=never",), {"pull_policy": "always"}, ONE),
        (("--pull", "always", "--dry-run"), {}, ONE),
    ],
)
def test_up_resolves_the_tag_again_on_request(manager, publish, up, options, keys, digest):
    publish(ONE)
    up(**keys)
    publish(TWO)

    up(*options, **keys)

    assert spec(manager).image == f"app:latest@{digest}"
    assert [each.digest for each in manager.state.image_tags.values()] == [digest]


def test_only_a_pull_needs_the_registry(warren, manager, publish, up):
    publish(ONE, CHECKED)
    up()
    manager.hosts.image_findings.clear()
    manager.hosts.image_errors["app:latest"] = "the registry does not respond"
    line = "image app:latest: the registry does not respond\n"

    again = up()
    pulled, forced = warren("compose", "pull"), warren("compose", "up", "--pull", "always")

    assert ("image" in again.err, "unchanged" in again.out) == (False, True)
    assert (pulled.code, pulled.err) == (1, line)
    assert (forced.code, forced.err) == (1, f"warren: {line}")
    assert warren("compose", "pull", "--ignore-pull-failures").code == 0


def test_an_image_that_is_never_pulled_is_not_pinned(manager, publish, up):
    publish(ONE)

    up(pull_policy="never")

    assert spec(manager).image == "app:latest"


def test_the_first_up_after_an_upgrade_pins_what_runs_and_restarts_nothing(
    manager, publish, up, up_before_upgrade
):
    publish(ONE, CHECKED)
    up_before_upgrade()
    tasks = live_tasks(manager)
    publish(TWO)

    first, second = up(), up()

    assert (spec(manager).image, spec(manager).health) == (f"app:latest@{ONE}", None)
    assert (manager.state.services["shop-web"].revision, live_tasks(manager)) == (1, tasks)
    assert "shop-web: its image's HEALTHCHECK applies from the next change" in first.err
    assert "unchanged" in second.out

    up(environment={"A": "1"})

    assert spec(manager).image == f"app:latest@{ONE}"
    assert spec(manager).health.exec.command == ("/bin/sh", "-c", "probe")


def test_a_pull_after_an_upgrade_replaces_the_tasks(
    warren, manager, publish, up, up_before_upgrade
):
    publish(ONE)
    up_before_upgrade()
    publish(TWO)

    warren("compose", "pull")
    up()

    wanted = [task for task in manager.state.tasks.values() if task.wanted]
    assert [task.template.image for task in wanted] == [f"app:latest@{TWO}"]


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({}, (("/bin/sh", "-c", "probe"), 7, 2)),
        ({"healthcheck": {"interval": "3s"}}, (("/bin/sh", "-c", "probe"), 3, 2)),
        ({"healthcheck": {"test": ["CMD", "own"]}}, (("own",), 7, 2)),
        ({"x-warren": {"health": {"retries": 5}}}, (("/bin/sh", "-c", "probe"), 7, 5)),
        ({"healthcheck": {"disable": True}}, None),
        ({"healthcheck": {"test": ["NONE"]}}, None),
        ({"x-warren": {"mode": "job"}}, None),
    ],
)
def test_the_file_overrides_the_check_of_the_image_key_by_key(manager, publish, up, keys, expected):
    publish(ONE, CHECKED)

    up(**keys)

    check = spec(manager).health
    assert expected == (check and (check.exec.command, check.interval.seconds, check.retries))
    assert "unchanged" in up(**keys).out


@pytest.mark.parametrize("condition", ["service_healthy", "service_started"])
def test_a_sidecar_gets_the_check_of_its_image_only_if_it_is_awaited(
    manager, publish, up, condition
):
    publish(ONE, CHECKED)
    publish(TWO, CHECKED, tag="vpn:1")
    vpn = {"image": "vpn:1", "cap_add": ["NET_ADMIN"]}

    up(
        "-d",
        network_mode="service:vpn",
        depends_on={"vpn": {"condition": condition}},
        others={"vpn": vpn},
    )

    found = {each.image: bool(each.health) for each in (spec(manager), *spec(manager).sidecars)}
    assert found == {f"app:latest@{ONE}": True, f"vpn:1@{TWO}": condition == "service_healthy"}


@pytest.mark.parametrize(
    ("keys", "exposed", "ports"),
    [
        ({}, ("3000/tcp",), []),
        ({"x-warren": ROUTE}, ("3000/tcp", "53/udp"), [3000]),
        ({"x-warren": ROUTE}, ("22/tcp", "3000"), [3000, 22]),
        ({"x-warren": ROUTE, "expose": [9]}, ("3000/tcp",), [9]),
        ({"x-warren": {"health": {"http": {"path": "/"}}}}, ("3000/tcp",), [3000]),
        ({"environment": {"VIRTUAL_HOST": "shop.example"}}, ("3000/tcp",), [3000]),
    ],
)
def test_the_exposed_ports_are_used_where_a_port_is_needed(
    manager, publish, up, keys, exposed, ports
):
    publish(ONE, ImageSettings(ports=exposed))
    proxy = {"proxy": {"image": "nginxproxy/nginx-proxy", "ports": ["80:80"]}}

    up("-d", others=proxy if "environment" in keys else None, **keys)

    assert [port.target for port in spec(manager).ports] == ports


def test_a_built_image_keeps_its_check_and_its_port(manager, up, tmp_path, monkeypatch):
    use_builder(monkeypatch, tmp_path / "builder")
    lines = 'FROM scratch\nCOPY a /\nEXPOSE 8000\nHEALTHCHECK --retries=4 CMD ["/a"]\n'
    write_files(tmp_path, {"web/Dockerfile": lines, "web/a": "1"})
    keys = {"image": "shop-web", "build": "web", "x-warren": ROUTE}

    planned = up("--dry-run", **keys)
    up("-d", **keys)

    assert "is not built yet, so this plan lacks its HEALTHCHECK and EXPOSE" in planned.err
    assert (spec(manager).health.exec.command, spec(manager).health.retries) == (("/a",), 4)
    assert [port.target for port in spec(manager).ports] == [8000]
    assert "no changes" in up("--dry-run", **keys).out


def test_up_waits_long_enough_to_report_the_rollback_of_an_unhealthy_version(
    monkeypatch, publish, up
):
    publish(ONE, CHECKED)
    up()
    timeouts = []

    def wait(client, applied, *, timeout, **_):
        timeouts.append(timeout)
        return [(client.get_service(each.after.name), None) for each in applied]

    monkeypatch.setattr(rollouts, "wait_all_applied", wait)
    up(environment={"A": "1"})

    assert timeouts[0] > UpdatePolicy().progress_deadline + timedelta(minutes=1)
