"""Tests the options that select what `warren compose up` deploys, and its report of the URLs."""

import json
from datetime import timedelta
from pathlib import Path
from unittest import mock

import pytest
from warren.client import Client
from warren.compose import selections
from warren.model.errors import FailedPrecondition

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run
from tests.unit.cli.commands.test_compose_stops import (
    deploy,
    directory,
    is_converged,
    live,
    stopped,
    write,
)

__all__ = ["directory"]


def up(warren: Run, manager: InMemoryManager, *words: str) -> str:
    ran = warren("compose", "up", "-d", *words)
    assert ran.code == 0, ran.err
    manager.wait_until(is_converged)
    return ran.out + ran.err


def refused_up(warren, *words):
    """Runs an `up` whose declaration passes the dry run, and is then refused."""
    apply = Client.apply_declaration

    def only_dry_runs(client, *arguments, dry_run=False, **options):
        if not dry_run:
            raise FailedPrecondition("another write came first")
        return apply(client, *arguments, dry_run=True, **options)

    with mock.patch.object(Client, "apply_declaration", only_dry_runs):
        return warren("compose", "up", "-d", *words)


def images(manager: InMemoryManager) -> dict[str, str]:
    services = (each for each in manager.state.services.values() if not each.removing)
    return {each.spec.name.removeprefix("shop-"): each.spec.image for each in services}


@pytest.mark.parametrize(
    ("words", "expected", "volumes"),
    [
        (["web"], ["db", "web"], ["shop-data"]),
        (["web", "--no-deps"], ["web"], []),
        (["cache", "--no-deps", "db"], ["cache", "db"], ["shop-data"]),
        (["debug"], ["debug"], []),
        (["metrics"], ["cache"], []),
    ],
)
def test_only_the_named_services_and_what_they_need_are_created(
    warren: Run, manager: InMemoryManager, words: list[str], expected: list[str], volumes: list[str]
) -> None:
    debug = {"image": "a:1", "profiles": ["tools"]}
    sidecar = {"image": "a:1", "network_mode": "service:cache", "restart": "always"}
    write(cache={"image": "a:1"}, debug=debug, other=debug, metrics=sidecar)

    up(warren, manager, *words)

    assert (sorted(images(manager)), list(manager.state.volumes)) == (expected, volumes)
    assert "does not exist" not in warren("compose", "ps").err


def test_other_services_are_neither_changed_nor_started_nor_pruned(
    warren: Run, manager: InMemoryManager
) -> None:
    deploy(warren, manager, old={"image": "a:1"}, cache={"image": "a:1"})
    warren("compose", "stop", "cache")
    before = live(manager.state, "db")
    write(web={"image": "web:2"}, db={"image": "db:2"}, cache={"image": "a:2"})

    up(warren, manager, "web")

    assert images(manager) == {"web": "web:2", "db": "db:1", "old": "a:1", "cache": "a:1"}
    assert (live(manager.state, "db"), stopped(manager)) == (before, ["shop-cache"])


def test_remove_orphans_spares_the_services_of_other_profiles(
    warren: Run, manager: InMemoryManager
) -> None:
    debug = {"image": "a:1", "profiles": ["tools"]}
    deploy(warren, manager, old={"image": "a:1"}, debug=debug)
    up(warren, manager, "debug")
    write(debug=debug)

    planned = warren("compose", "up", "--dry-run", "--remove-orphans", "web", "-o", "json")
    before = sorted(images(manager))
    up(warren, manager, "--remove-orphans", "web")

    assert [e["removed"] for e in json.loads(planned.out) if "removed" in e] == ["service shop-old"]
    assert (before, sorted(images(manager))) == (
        ["db", "debug", "old", "web"],
        ["db", "debug", "web"],
    )
    assert "shop-debug" in manager.state.services["shop-db"].spec.allow_from


@pytest.mark.parametrize("words", [["new"], ["new", "--no-recreate"], ["--no-recreate"]])
def test_a_deployment_that_fails_admits_no_new_caller(
    warren: Run, manager: InMemoryManager, words: list[str]
) -> None:
    deploy(warren, manager)
    write(new={"image": "a:1"})
    before = manager.state.services["shop-db"].spec

    ran = refused_up(warren, *words)

    assert (ran.code, manager.state.services["shop-db"].spec) == (1, before)


def test_a_refused_deployment_leaves_no_stop_timeout(warren, manager):
    def periods():
        return {t.id: t.template.stop_grace_period for t in manager.state.tasks.values()}

    deploy(warren, manager, old={"image": "a:1", "stop_grace_period": "1m"})
    write(db={"image": "db:2"})
    before = periods()

    ran = refused_up(warren, "-t", "0")

    assert "another write came first" in ran.err
    assert periods() == before


def test_a_stopped_service_admits_a_new_caller_and_stays_stopped(
    warren: Run, manager: InMemoryManager
) -> None:
    deploy(warren, manager, cache={"image": "a:1"})
    warren("compose", "stop", "cache")
    write(cache={"image": "a:2"}, new={"image": "a:1"})

    printed = up(warren, manager, "new")

    assert "shop-new" in manager.state.services["shop-cache"].spec.allow_from
    assert (images(manager)["cache"], stopped(manager)) == ("a:1", ["shop-cache"])
    assert "no longer declared" not in printed


def test_older_managers_prune_nothing_while_a_profile_is_disabled(
    warren: Run, manager: InMemoryManager
) -> None:
    debug = {"image": "a:1", "profiles": ["tools"]}
    deploy(warren, manager, old={"image": "a:1"}, debug=debug)
    up(warren, manager, "debug")
    write(debug=debug)

    with mock.patch.object(selections, "_SPARE_SINCE", 1_000_000):
        printed = up(warren, manager)

    assert sorted(images(manager)) == ["db", "debug", "old", "web"]
    assert "Nothing else is removed either" in printed


def test_a_changed_file_that_another_service_mounts_is_refused(
    warren: Run, manager: InMemoryManager
) -> None:
    Path("app.conf").write_text("1")
    mounting = {"image": "a:1", "volumes": ["./app.conf:/etc/app.conf"]}
    deploy(warren, manager, one=mounting, two=mounting)
    Path("app.conf").write_text("2")
    before = manager.state.configs

    results = [warren("compose", "up", *words) for words in (["one"], ["--no-recreate", "db"])]

    assert [each.code for each in results] == [1, 0]
    assert "would also replace the tasks of shop-two: deploy these" in results[0].err
    assert manager.state.configs == before


def test_up_starts_a_stopped_service_with_its_new_revision_only(
    warren: Run, manager: InMemoryManager
) -> None:
    deploy(warren, manager)
    warren("compose", "stop")
    known = set(manager.state.tasks)
    write(db={"image": "db:2"})

    planned = warren("compose", "up", "--dry-run")
    during = stopped(manager)
    printed = up(warren, manager)

    assert (planned.out.count("stopped -> running"), during) == (2, ["shop-db", "shop-web"])
    new = [task.template.image for key, task in manager.state.tasks.items() if key not in known]
    assert sorted(new) == ["db:2", "web:1", "web:1"]
    assert "is stopped" not in printed + planned.err


@pytest.mark.parametrize(
    ("words", "kept"),
    [([], []), (["web"], ["db"]), (["web", "--always-recreate-deps"], [])],
)
def test_force_recreate_replaces_the_tasks_of_the_named_services(
    warren: Run, manager: InMemoryManager, words: list[str], kept: list[str]
) -> None:
    fast = {"x-warren": {"drain_delay": "0s"}}
    deploy(warren, manager, web={"image": "web:1", "depends_on": ["db"], **fast})
    before = manager.state

    warren("compose", "up", "--dry-run", "--force-recreate", "-t", "3", *words)
    unchanged = manager.state.tasks == before.tasks
    up(warren, manager, "--force-recreate", "-t", "3", *words)

    assert unchanged
    assert [n for n in ("db", "web") if live(manager.state, n) == live(before, n)] == kept
    (old,) = live(before, "web")
    assert manager.state.tasks[old].template.stop_grace_period == timedelta(seconds=3)


def test_no_recreate_creates_and_scales_but_changes_nothing(
    warren: Run, manager: InMemoryManager
) -> None:
    deploy(warren, manager, old={"image": "a:1"})
    before = live(manager.state)
    write(web={"image": "web:2"}, new={"image": "a:1"})

    printed = up(warren, manager, "--no-recreate", "--scale", "web=3")

    assert images(manager) == {"web": "web:1", "db": "db:1", "old": "a:1", "new": "a:1"}
    assert (len(live(manager.state, "web")), live(manager.state) >= before) == (3, True)
    assert "shop-new" in manager.state.services["shop-db"].spec.allow_from
    assert "no longer declared" not in printed


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("nope", "no such service: nope"),
        ("--scale nope=2", "no such service: nope"),
        ("--scale web=x", "--scale: 'x' is not a number of replicas"),
        ("--scale agent=2", "scale: agent is a job or a global service"),
        ("--no-recreate --force-recreate", "--no-recreate and --force-recreate are incompatible"),
        ("--no-build --build", "--no-build and --build are incompatible"),
        ("--no-build", "has not been built: run warren compose build"),
    ],
)
def test_wrong_choices_change_nothing(
    warren: Run, manager: InMemoryManager, words: str, message: str
) -> None:
    write(agent={"image": "a:1", "deploy": {"mode": "global"}}, app={"build": "."})

    ran = warren("compose", "up", *words.split())

    assert (ran.code, images(manager)) == (1, {})
    assert message in ran.err


def test_up_ends_with_the_urls(warren: Run, manager: InMemoryManager) -> None:
    routes = [{"host": "shop.example"}, {"host": "old.example", "path": "/a", "tls": "off"}]
    write(web={"image": "web:1", "ports": ["8080:80", "53:53/udp"], "x-warren": {"routes": routes}})

    text = warren("compose", "up", "-d").out.splitlines()[-4:]
    data = json.loads(warren("compose", "up", "-d", "-o", "json").out)

    found = {each["name"]: [url["url"] for url in each["urls"]] for each in data}
    ports = ["http://192.0.2.1:8080", "udp://192.0.2.1:53"]
    urls = ["http://old.example/a", "https://shop.example", *ports]
    assert found == {"shop-db": [], "shop-web": urls}
    assert [line.split(" (")[0] for line in text] == [f"shop-web is at {url}" for url in urls]
    assert "(certificate " in text[1]


def test_a_service_outlives_the_up_that_does_not_enable_its_profile(
    warren: Run, manager: InMemoryManager
) -> None:
    debug = {"image": "a:1", "profiles": ["tools"]}
    deploy(warren, manager, old={"image": "a:1"}, debug=debug)
    up(warren, manager, "debug")
    tasks = live(manager.state, "debug")
    write(debug=debug)

    printed = up(warren, manager)

    assert (sorted(images(manager)), live(manager.state, "debug")) == (
        ["db", "debug", "web"],
        tasks,
    )
    assert "kept shop-debug, whose profiles are not enabled" in printed


def test_orphans_stay_if_the_deployment_fails(warren: Run, manager: InMemoryManager) -> None:
    deploy(warren, manager, old={"image": "a:1"})
    write(web={"image": "web:2"})
    apply = Client.apply_declaration

    def refuse(client, *arguments, dry_run=False, **options):
        if not dry_run:
            raise FailedPrecondition("the cluster has changed since the plan")
        return apply(client, *arguments, dry_run=True, **options)

    with mock.patch.object(Client, "apply_declaration", refuse):
        ran = warren("compose", "up", "-d", "--remove-orphans", "web")

    assert (ran.code, images(manager)) == (1, {"web": "web:1", "db": "db:1", "old": "a:1"})


@pytest.mark.parametrize("words", [[], ["--remove-orphans", "web"]])
def test_an_orphan_goes_with_its_files_and_other_services_keep_theirs(
    warren: Run, manager: InMemoryManager, words: list[str]
) -> None:
    def service(name: str, port: int) -> dict:
        Path(f"{name}.conf").write_text(name)
        routes = [{"host": f"{name}.example.com", "port": 80}]
        mounts = [f"./{name}.conf:/etc/app.conf", f"/var/{name}"]
        more = {"x-warren": {"routes": routes}, "ports": [f"{port}:80"]}
        return {"image": "a:1", "volumes": mounts, **more}

    debug = service("debug", 8001) | {"profiles": ["tools"]}
    cache = service("cache", 8002)
    deploy(warren, manager, old=service("old", 8003), debug=debug, cache=cache)
    up(warren, manager, "debug")
    before = set(manager.state.configs)
    write(web={"image": "web:2", "ports": ["8003:80"]}, debug=debug, cache=cache)

    printed = up(warren, manager, *words)
    up(warren, manager, *words)

    assert sorted(images(manager)) == ["cache", "db", "debug", "web"]
    assert ["old" in each for each in before - set(manager.state.configs)] == [True]
    assert not [e for e in printed.splitlines() if "stays" in e and "old" not in e]
