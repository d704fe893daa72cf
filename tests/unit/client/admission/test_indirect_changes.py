"""Tests that policies judge what an operation causes, also where it names no such object."""

import sys

import pytest
from warren.compose import populate
from warren.model.errors import FailedPrecondition
from warren.model.volumes import HOLD_LABEL

from tests.harness.in_memory.images import an_image
from tests.unit.client.admission.writes import (
    FAST,
    GOOD,
    HOOK,
    PRIVILEGED,
    WEB,
    apply,
    denial,
    put,
    require,
    store_ready_policies,
)

NEW = "registry.example/web:2"
DATA = [{"source": "data", "target": "/data"}]
SLOTS = {"stateful": True, "mounts": [{**DATA[0], "per_slot": True}]}
ONLY_FIRST_IS_PRIVILEGED = "!service.security.privileged || service.image.endsWith(':1')"


@pytest.mark.parametrize("point", ["before", "after", "on_rollback"])
def test_a_hook_job_is_evaluated_with_the_image_that_it_would_get(operator, deployer, point):
    put(operator, "migrate", **GOOD, mode="job", **PRIVILEGED)
    store_ready_policies(operator)
    put(deployer, "web", **GOOD, update={point: {"job": "migrate"}})

    assert denial(put, deployer, "web", image=NEW).startswith(
        f"admission policy no-privileged denied service migrate with {NEW}, as a hook of web: "
    )


def test_a_hook_is_evaluated_whichever_part_comes_last(operator, deployer):
    require(operator, ONLY_FIRST_IS_PRIVILEGED)
    put(deployer, "first", **GOOD, mode="job", **PRIVILEGED)
    put(deployer, "second", **GOOD, mode="job")
    put(deployer, "web", image=NEW, update={"before": {"job": "second"}})

    assert "service first" in denial(put, deployer, "web", update={"before": {"job": "first"}})
    assert "service second" in denial(put, deployer, "second", **PRIVILEGED)


def test_a_job_and_its_service_can_leave_a_denied_image_together(operator, deployer):
    web = {**WEB, "update": {"before": {"job": "migrate"}}}
    apply(operator, services=[web, {**WEB, "name": "migrate", "mode": "job"}])
    require(operator, "!service.image.endsWith(':1')")

    services = [{"name": name, "image": NEW} for name in ("web", "migrate")]

    assert apply(deployer, services=services).changed


def test_a_webhook_gets_the_update_that_is_stored_and_the_override(operator, deployer, hook):
    put(deployer, "web", **GOOD)
    apply(operator, admission_policies=[HOOK])

    stored, override = {"on_failure": "continue"}, {"on_failure": "pause"}
    put(deployer, "web", image=NEW, update=stored, update_override=override)

    (request,) = hook.requests
    sent = [each["after"]["update"]["on_failure"] for each in request["changes"]]
    assert (request["role"], sent) == ("deployer", ["continue", "pause"])


@pytest.mark.parametrize("action", ["move_volume", "release_volume"])
@pytest.mark.parametrize("node", ["", "m1"], ids=["unused", "bound"])
def test_a_volume_cannot_go_to_a_forbidden_node(operator, deployer, action, node):
    require(operator, "volume.node != 'm3'", "volume")
    apply(deployer, volumes=[{"name": "data", "node": node}])

    assert "denied volume data" in denial(getattr(deployer, action), "data", "m3")


def test_filling_a_volume_cannot_bind_it_to_a_forbidden_node(operator, deployer, tmp_path):
    (tmp_path / "site").mkdir()
    (tmp_path / "site/page").write_text("welcome")
    apply(deployer, volumes=[{"name": "site"}])
    require(operator, "volume.node == ''", "volume")

    fill = (deployer, "site", str(tmp_path / "site"), (), lambda *_: None)

    assert "rule denied volume site: no" in denial(populate.populate_volume, *fill)
    assert operator.get_volume("site").volume.node_name == ""


def test_a_volume_that_violates_another_rule_can_be_moved(operator, deployer):
    apply(deployer, volumes=[{"name": "data", "node": "m1", "mode": "0777"}])
    require(operator, "volume.mode != '0777'", "volume")

    warnings = list(deployer.move_volume("data", "m2", dry_run=True).warnings)
    deployer.release_volume("data", "m2", warn=warnings.append)

    line = "admission policy rule warns about volume data, which can only be moved: no"
    assert warnings == [line, line]


def test_the_node_of_a_volumes_first_use_counts(operator, deployer):
    apply(deployer, volumes=[{"name": "data"}])
    put(deployer, "web", **GOOD, mounts=DATA, placement={"constraints": ["node.name == m3"]})

    assert require(operator, "volume.node != 'm3'", "volume").plan == (
        "volume data violates admission policy rule: no",
    )


def test_a_hold_label_on_an_unrelated_volume_exempts_nothing(operator, deployer):
    put(deployer, "web", **GOOD, replicas=3)
    require(operator, "service.replicas >= 2")
    apply(deployer, volumes=[{"name": "other", "labels": {f"{HOLD_LABEL}web": "3"}}])

    denial(put, deployer, "web", replicas=0)


def test_a_held_service_is_evaluated_with_the_replicas_that_it_gets_back(operator, deployer):
    require(operator, "service.user != '0'", when="service.replicas > 0")
    apply(deployer, volumes=[{"name": "data"}], services=[{**WEB, "mounts": DATA}])
    held = [{"name": "data", "labels": {f"{HOLD_LABEL}web": "1"}}]
    root = [{"name": "web", "replicas": 0, "user": "0"}]

    together = denial(apply, deployer, volumes=held, services=root)
    apply(deployer, volumes=held)
    put(deployer, "web", replicas=0)

    assert together == denial(apply, deployer, services=root)
    assert together == (
        "admission policy rule denied service web with the replicas that the label "
        "warren.replicas-of/web of volume data restores: no"
    )


def test_the_slots_that_a_held_service_gets_back_have_their_volumes_evaluated(operator, deployer):
    apply(deployer, volumes=[{"name": "data"}], services=[{**WEB, "mounts": DATA}])
    require(operator, "volume.name == 'data'", "volume")
    apply(deployer, volumes=[{"name": "data", "labels": {f"{HOLD_LABEL}web": "1"}}])
    put(deployer, "web", replicas=0)
    mounts = [*DATA, {"source": "disk", "target": "/disk", "per_slot": True}]

    message = denial(put, deployer, "web", stateful=True, mounts=mounts)

    assert message == "admission policy rule denied volume disk-1 of service web: no"


def test_only_the_slot_volumes_that_would_be_created_are_evaluated(operator, deployer):
    require(operator, "'team' in volume.labels", "volume")
    volumes = [{"name": f"data-{slot}", "labels": {"team": "a"}} for slot in (1, 2)]
    apply(deployer, volumes=volumes[:1])

    assert put(deployer, "web", **GOOD, **SLOTS).changed
    assert apply(deployer, volumes=volumes, services=[{"name": "web", "replicas": 2}]).changed
    assert "volume data-3 of service web" in denial(put, deployer, "web", replicas=3)


def test_a_push_cannot_make_an_unchanged_manifest_violate_a_policy(operator, deployer, tmp_path):
    store_ready_policies(operator)
    put(operator, "web", **GOOD)

    message = denial(deployer.push_image, an_image(tmp_path), GOOD["image"])

    assert "trusted-registries denied service web with the pushed image" in message
    assert not put(operator, "web", **GOOD).changed
    assert deployer.push_image(an_image(tmp_path), "other:1").changed


def test_a_denial_says_that_a_pushed_image_has_the_name(operator, deployer, tmp_path):
    store_ready_policies(operator)
    deployer.push_image(an_image(tmp_path), GOOD["image"])

    assert denial(put, operator, "web", **GOOD).endswith(
        "; registry.example/web:1 names a pushed image, which warren image rm removes"
    )


def test_a_push_is_not_denied_for_an_older_violation(operator, deployer, tmp_path):
    put(operator, "web", image="web:1")
    require(operator, "service.user != ''")

    assert deployer.push_image(an_image(tmp_path), "web:1").changed


def test_the_schedule_of_a_job_that_violates_a_policy_can_be_paused(operator, deployer):
    put(operator, "report", image="report:1", job={"schedule": "@daily"})
    require(operator, "service.user != ''")

    for paused in (True, False):
        (result,) = put(deployer, "report", job={"schedule": "@daily", "paused": paused}).services
        assert "which can only be paused or resumed" in result.warnings[-1]
    denial(put, deployer, "report", job={"schedule": "@hourly", "paused": True})


@pytest.fixture
def repaired(operator, deployer):
    """Leaves `web` with a first revision that runs as root, and a second that does not."""
    put(operator, "web", image="web:1", update=FAST)
    put(operator, "web", user="1000")


@pytest.mark.usefixtures("repaired")
def test_only_an_operator_rolls_back_to_a_revision_that_violates_a_rule(operator, deployer):
    require(operator, "service.user != ''")

    message = denial(deployer.roll_back_service, "web")
    acted = operator.roll_back_service("web")

    assert message == "admission policy rule denied service web at revision 1: no"
    assert acted.changed
    assert acted.warnings == ("admission policy rule warns about service web at revision 1: no",)


@pytest.mark.usefixtures("repaired")
def test_a_webhook_can_deny_the_rollback_of_a_deployer_but_not_by_failing(operator, deployer, hook):
    apply(operator, admission_policies=[HOOK])
    hook.body = b'{"denials": [{"kind": "service", "name": "web", "message": "old"}]}'
    denial(deployer.roll_back_service, "web")

    hook.body = b"out of order"

    assert deployer.roll_back_service("web").changed


@pytest.mark.usefixtures("repaired")
def test_an_operator_rolls_back_while_the_leader_cannot_load_cel(operator, monkeypatch):
    require(operator, "true")
    monkeypatch.setattr("warren.manager.admission._is_loaded", False)
    monkeypatch.setitem(sys.modules, "warren.core.admission.rules", None)

    with pytest.raises(FailedPrecondition, match="cannot load"):
        put(operator, "web", replicas=2)
    assert operator.roll_back_service("web").changed


def test_a_deployer_can_always_reverse_a_rollout_in_progress(operator, deployer):
    put(operator, "web", image="web:1")
    require(operator, "service.user != ''")
    put(deployer, "web", image="hangs:1", user="1000")

    assert deployer.roll_back_service("web").changed


@pytest.mark.parametrize("dry_run", [False, True])
def test_the_ca_of_a_webhook_cannot_be_removed(operator, dry_run):
    policy = {**HOOK, "webhook": {**HOOK["webhook"], "ca_config": "ca"}}
    apply(operator, configs=[{"name": "ca", "content": "1"}], admission_policies=[policy])

    with pytest.raises(FailedPrecondition, match="admission policy hook"):
        operator.delete_config("ca", dry_run=dry_run)
    assert operator.get_config("ca").services == ("admission policy hook",)
