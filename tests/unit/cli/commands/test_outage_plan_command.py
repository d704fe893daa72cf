"""Tests `warren plan outage`, and the warnings of dry runs, against an in-memory manager."""

import json

import pytest
import yaml
from warren.client.client import connect
from warren.manager import outage_planning
from warren.model.accesses import AccessRole

from tests.harness.stacks import context_for

WARNING = "survive_loss_of: after this change, without "
GIGABYTES = {n: {"reservations": {"memory": f"{n}GiB"}} for n in (1, 2, 3)}
WEB = {"name": "web", "image": "web:1", "replicas": 3, "resources": GIGABYTES[2]}
DB = {"name": "db", "image": "db:1", "placement": {"constraints": ["node.name == m1"]}}


@pytest.fixture
def apply(warren, tmp_path):
    def run(*services, options=(), **sections):
        path = tmp_path / "apply.yml"
        path.write_text(yaml.safe_dump({"services": list(services), **sections}))
        done = warren("apply", "-f", str(path), *options)
        assert done.code == 0, done.err
        return done.out + done.err

    return run


@pytest.fixture
def guarded(warren, apply):
    """A cluster in which web has just enough room after the loss of any node."""
    apply(WEB)
    assert warren("cluster", "update", "--survive-loss-of", "node").code == 0


def test_the_plan_lists_the_effects_and_fails_for_what_stays_down(warren, apply, manager):
    apply(WEB, DB)
    index = manager.state.index

    shown = warren("plan", "outage")

    assert (shown.code, manager.state.index) == (3, index)
    assert shown.out.splitlines() == [
        "Without m1:",
        "  down         service db: 0 of 1 ready: no suitable node (3 nodes): "
        "2 do not meet node.name == m1, 1 is not ready",
        "               remedy: add a node that meets its requirements, or relax its constraints",
        "  intact       quorum",
        "  replaced     1 task",
        "",
        "No effect: m2, m3",
        "",
        "The cluster does not survive 1 of 3 outages: m1",
    ]
    for words in ("--ignore db,x", "--fail-on NEVER", "m2"):
        assert warren("plan", "outage", *words.split()).code == 0
    assert warren("plan", "outage", "m4").code == 1
    report = json.loads(warren("plan", "outage", "m2,m3", "-o", "json").out)
    assert [each["kind"] for each in report["outages"][0]["effects"]] == ["quorum", "service"]


@pytest.mark.parametrize(
    "words",
    [
        "service scale web=5",
        "service update web --reserve-memory 3GiB",
        "service create more more:1 --reserve-memory 1GiB --replicas 3",
        "node drain m3",
        "node rm m3 --force",
    ],
)
def test_every_change_that_uses_up_the_margin_warns_in_a_dry_run(warren, guarded, words):
    shown = warren(*words.split(), "--dry-run")

    assert shown.code == 0, shown.err
    assert WARNING in shown.out + shown.err


@pytest.mark.parametrize(
    ("first", "then"),
    [
        ("service update web --reserve-memory 1GiB", "rollout rollback web"),
        ("service stop web", "service start web"),
    ],
)
def test_going_back_to_a_tight_cluster_warns(warren, apply, guarded, first, then):
    apply({**WEB, "replicas": 5})
    assert warren(*first.split()).code == 0

    shown = warren(*then.split(), "--dry-run")

    assert WARNING in shown.out + shown.err, shown


def test_only_what_a_change_makes_worse_is_a_warning(warren, apply, guarded):
    dry_run = {"options": ["--dry-run"]}

    new = apply(DB, {**WEB, "replicas": 4}, **dry_run)
    real = apply(DB)
    later = apply({**DB, "image": "db:2"}, {**WEB, "replicas": 4}, **dry_run)

    assert new.count(WARNING) == 1
    assert f"{WARNING}m1, service db is down" in new
    assert "survive_loss_of" not in real + later


def test_the_setting_itself_warns_about_what_does_not_survive(warren, apply):
    apply(DB)
    assert "survive_loss_of" not in apply({**WEB, "replicas": 6}, options=["--dry-run"])

    nodes = warren("cluster", "update", "--survive-loss-of", "node", "--dry-run")
    zones = warren("cluster", "update", "--survive-loss-of", "zone", "--dry-run")

    assert f"{WARNING}m1, service db is down" in nodes.err
    assert "no outage was checked: no node has the label zone" in zones.err


def test_a_dry_run_says_so_if_the_outages_take_too_long(warren, guarded, monkeypatch, manager):
    monkeypatch.setattr(outage_planning, "MARGIN_TIMEOUT", 0.0)
    monkeypatch.setattr("warren.manager.time_slices.SLICE_SECONDS", 0)

    shown = warren("service", "scale", "web=5", "--dry-run")

    assert shown.code == 0
    assert "no outage was checked: that takes over 0s" in shown.out + shown.err


def test_a_limited_credential_learns_no_other_names(warren, apply, guarded, manager, config_dir):
    warren("stack", "configure", "shop")
    with connect() as operator:
        context_for(manager, operator, config_dir, "team", AccessRole.DEPLOYER, "shop")
    own = {"name": "shop-a", "stack": "shop", "image": "a:1", "resources": GIGABYTES[1]}

    shown = apply({**own, "replicas": 3}, options=["--dry-run", "--context", "team"])

    assert "an outage harms 1 other object" in shown
    assert "web" not in shown
    assert "concerns the whole cluster" in warren("plan", "outage", "--context", "team").err


def test_a_limited_credential_does_not_learn_who_depends_on_it(
    warren, apply, guarded, manager, config_dir
):
    warren("stack", "configure", "shop")
    own = {"name": "shop-a", "stack": "shop", "image": "a:1"}
    apply(own, {"name": "payroll", "image": "p:1", "depends_on": ["shop-a"]})
    with connect() as operator:
        context_for(manager, operator, config_dir, "team", AccessRole.DEPLOYER, "shop")

    shown = apply(own | {"placement": DB["placement"]}, options=["--dry-run", "--context", "team"])

    assert ("service shop-a is down" in shown, "payroll" in shown) == (True, False)
