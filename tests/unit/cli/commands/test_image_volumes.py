"""Tests that Compose projects keep the volumes of their images, and that other services warn."""

from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.client import waits
from warren.model import image_volumes
from warren.model.image_settings import ImageSettings
from warren.model.images import NO_RESPONSE, ImageFindings
from warren.model.provenance import Provenance
from warren.model.services import ServiceSpec
from warren.model.volumes import MountSpec
from warren.state import mounts
from warren.testing import invariants

VOLUME = "shop-web-html-21922d-1"
HTML = "/var/www/html"
LOST = f"web: the data of web.1 in {HTML} is discarded"


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for wait in (waits.wait_service, waits.WaitGroup.__init__):
        monkeypatch.setitem(wait.__kwdefaults__ or {}, "stable_for", timedelta())


@pytest.fixture
def registry(manager):
    digest, volumes = "sha256:" + "1" * 64, (f"{HTML}/", f"{HTML}/uploads")
    findings = ImageFindings(digest=digest, volumes=volumes, settings=ImageSettings())
    manager.hosts.image_findings |= dict.fromkeys(("web:1", f"web:1@{digest}"), findings)


def up(warren, keys="", *options, update=""):
    update = f"x-warren: {{update: {{monitor: 0s}}{update}}}"
    Path("compose.yaml").write_text(
        f"name: shop\nservices: {{web: {{image: 'web:1', {update}{keys}}}}}"
    )
    return warren("compose", "up", "--wait-timeout", "30s", *options)


def running(manager, service="shop-web"):
    return sorted((t for t in manager.state.tasks_of(service) if t.ready), key=lambda t: t.slot)


def volumes_of(task):
    return {each.target: each.source for each in mounts.volume_mounts(task.template)}


@pytest.mark.usefixtures("registry")
def test_the_plan_names_the_volume_and_each_slot_keeps_its_own(warren, manager):
    planned = up(warren, ", scale: 2", "--dry-run")
    first = up(warren, ", scale: 2")
    before = running(manager)
    again, changed = up(warren, ", scale: 2"), up(warren, ", scale: 2, environment: [A=1]")

    assert f"volume {VOLUME}  create" in planned.out
    assert f"is kept in volume {VOLUME} and so on" in first.err
    assert ("unchanged" in again.out, HTML in again.err, changed.code) == (True, False, 0)
    assert [volumes_of(each) for each in before] == [{HTML: VOLUME}, {HTML: f"{VOLUME[:-1]}2"}]
    assert [(each.revision, each.node_id, volumes_of(each)) for each in running(manager)] == [
        (2, each.node_id, volumes_of(each)) for each in before
    ]


@pytest.mark.usefixtures("registry")
@pytest.mark.parametrize(
    ("keys", "update"),
    [("", f", disposable_paths: [{HTML}]"), (f", tmpfs: [{HTML}, {HTML}/uploads]", "")],
)
def test_a_disposable_path_gets_neither_a_volume_nor_a_warning(warren, manager, keys, update):
    ran = up(warren, keys, update=update)

    assert (ran.code, HTML in ran.err, manager.state.volumes) == (0, False, {})


def test_the_node_names_the_volumes_if_the_registry_does_not(warren, manager):
    manager.hosts.image_errors["web:1"] = f"{NO_RESPONSE} web:1: timed out"
    first = up(warren)
    (before,) = running(manager)

    manager.change_task("shop-web.1", image_volumes=(HTML,))
    again, restarted = up(warren), warren("restart", "shop-web")

    (after,) = running(manager)
    assert "were not checked, because its registry did not respond" in first.err
    assert ("unchanged" in again.out, restarted.code, restarted.err.count("discard")) == (
        True,
        0,
        0,
    )
    assert (after.id != before.id, after.node_id) == (True, before.node_id)
    assert volumes_of(after) == {HTML: VOLUME}
    assert invariants.check(manager.state) == ()


@pytest.mark.usefixtures("registry")
def test_down_keeps_the_volume_for_up_unless_it_is_asked_to_remove_it(warren, manager):
    up(warren)
    volume = manager.state.volumes[VOLUME]
    warren("compose", "down")
    kept = dict(manager.state.volumes)

    Path("compose.yaml").write_text("name: shop\nservices: {web: {image: 'unknown:2'}}")
    warren("compose", "up")
    (task,) = running(manager)
    warren("compose", "down", "--volumes")

    assert kept[VOLUME].id == volume.id
    assert (task.node_id, volumes_of(task)) == (volume.node_id, {HTML: VOLUME})
    assert manager.state.volumes == {}


@pytest.mark.usefixtures("registry")
def test_a_canary_of_a_service_with_such_a_volume_is_refused_with_the_way_out(warren):
    up(warren)
    Path("compose.yaml").write_text(
        "name: shop\nservices: {web: {image: 'web:1', x-warren: {update: {strategy: canary}}}}"
    )

    ran = warren("compose", "up")

    assert (ran.code != 0, f"add {HTML} to disposable_paths" in ran.err) == (True, True)


@pytest.mark.parametrize(
    ("declared_keys", "is_compose"),
    [
        ((), True),
        (("architectures", "image", "open_ports", "slot_order", "stack"), True),
        (("image", "open_ports", "stack"), False),
    ],
    ids=["Compose of 0.2.0", "Compose of 0.3.0", "manifest"],
)
def test_a_running_compose_task_of_an_earlier_release_gets_a_volume(
    warren, manager, declared_keys, is_compose
):
    manager.put(ServiceSpec(name="shop-web", image="web:1", stack="shop", open_ports=True))
    manager.change_task("shop-web.1", image_volumes=(HTML,))
    (before,) = running(manager)

    provenance = Provenance(owner="shop", declared_keys=declared_keys)
    service = replace(manager.state.services["shop-web"], provenance=provenance)
    manager.state = replace(manager.state, services={"shop-web": service})
    warren("service", "scale", "shop-web=2")

    first, second = running(manager)
    assert (first.id, first.node_id) == (before.id, before.node_id)
    assert volumes_of(first) == ({HTML: VOLUME} if is_compose else {})
    assert bool(volumes_of(second)) == is_compose


@pytest.fixture
def web(manager):
    manager.put(ServiceSpec(name="web", image="web:1"))
    manager.change_task("web.1", image_volumes=(HTML,))
    return running(manager, "web")[0]


@pytest.mark.parametrize(
    "command",
    [
        "service update web --env A=1 --dry-run",
        "service update web --replicas 0 --dry-run",
        "restart web --dry-run",
        "restart web",
        "task stop web.1",
        "node drain NODE --dry-run",
        "node drain NODE",
        "service rm web",
    ],
)
def test_every_action_that_discards_a_manifests_data_says_so(warren, web, command):
    ran = warren(*command.replace("NODE", web.node_id).split())

    assert (ran.code, (ran.out + ran.err).count(LOST)) == (0, 1), ran.out + ran.err


def test_a_new_secret_that_replaces_the_task_says_so(warren, manager):
    manifest = "services: {web: {image: 'web:1', secrets: [{name: key}]}}"
    Path("web.yml").write_text(manifest)
    warren("secret", "create", "key", "--from-literal", "one")
    warren("apply", "-f", "web.yml")
    manager.change_task("web.1", image_volumes=(HTML,))

    ran = warren("secret", "rotate", "key", "--from-literal", "two", "--dry-run")

    assert LOST in ran.out + ran.err


@pytest.mark.parametrize(
    "manifest", ["secrets: {key: {value: two}}", "nodes: {NODE: {availability: drain}}"]
)
def test_a_manifest_that_replaces_the_task_without_naming_it_says_so(warren, manager, manifest):
    Path("web.yml").write_text("services: {web: {image: 'web:1', secrets: [{name: key}]}}")
    warren("secret", "create", "key", "--from-literal", "one")
    warren("apply", "-f", "web.yml")
    manager.change_task("web.1", image_volumes=(HTML,))
    node = manager.state.nodes[running(manager, "web")[0].node_id]
    Path("other.yml").write_text(manifest.replace("NODE", node.spec.name))

    ran = warren("apply", "-f", "other.yml", "--dry-run")

    assert (ran.out + ran.err).count(LOST) == 1, ran.out + ran.err


@pytest.mark.usefixtures("web")
@pytest.mark.parametrize("options", ["--replicas 2", f"--env A=1 --disposable-paths {HTML}"])
def test_a_change_that_discards_nothing_needed_does_not_warn(warren, options):
    ran = warren("service", "update", "web", "--dry-run", *options.split())

    assert (ran.code, "discarded" in ran.out + ran.err) == (0, False), ran.err


def test_a_manifest_keeps_the_data_that_its_task_has_if_it_opts_in_first(warren, manager, web):
    both = warren("service", "update", "web", "--keep-image-volumes", "--env", "A=1")
    warren("service", "update", "web", "--keep-image-volumes")

    assert "apply keep_image_volumes without other changes first" in both.err
    assert [each.id for each in running(manager, "web")] == [web.id]


def test_the_name_of_a_volume_never_changes_and_fits_any_path():
    long = image_volumes.mount_for("s" * 63, "sidecar", "/Ünï code/" + "x" * 300)

    assert f"{image_volumes.mount_for('shop-web', '', HTML).source}-1" == VOLUME
    assert len(f"{long.source}-10000") <= 63


def test_a_task_that_must_save_its_data_ends_before_its_successor_starts(warren, manager):
    warren("volume", "create", "site", "--shared")
    mount = MountSpec(source="site", target="/var/www")
    manager.put(ServiceSpec(name="web", image="web:1", mounts=(mount,)))
    manager.change_task("web.1", image_volumes=(HTML,))
    (old,) = running(manager, "web")

    planned = warren("restart", "web", "--dry-run")

    assert planned.out.splitlines()[1:] == [
        f"  web.1  -task on {old.node_id}",
        f"  web.1  +task on {old.node_id}",
    ]


def test_a_rebalance_names_the_data_that_its_moves_discard(warren, manager):
    warren("node", "drain", "m3")
    manager.put(ServiceSpec(name="web", image="web:1", replicas=6))
    for slot in range(1, 7):
        manager.change_task(f"web.{slot}", image_volumes=(HTML,))
    warren("node", "update", "m3", "--availability", "active")

    ran = warren("cluster", "rebalance", "--dry-run")

    assert f"in {HTML} is discarded" in ran.err, ran.out + ran.err
