"""Tests warren_apply with every kind of object, ownership, and drift.yml."""

import json
import shutil
from pathlib import Path
from typing import Any

from warren.model.provenance import Provenance
from warren.model.services import ServiceSpec

from tests.harness.documented import blocks_in
from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import ROOT, Call, Play, task
from tests.modules.test_playbooks import changed

PASSWORD = "hunter2-hunter2"
EXAMPLE = str(ROOT / "examples" / "declaration")
SHOP: dict[str, Any] = {
    "services": {"shop": {"image": "shop:1", "secrets": [{"name": "db"}], "mounts": [
        {"source": "data", "target": "/data"}
    ]}},
    "routes": {"www": {"host": "www.shop.example", "redirect": "https://shop.example"}},
    "secrets": {"db": {"value": PASSWORD}},
    "configs": {"app": {"content": "a\n"}},
    "volumes": {"data": {}},
    "registries": {"hub": {"username": "me", "password": PASSWORD}},
    "nodes": {"m1": {"labels": {"zone": "north"}}},
    "cluster": {"task_history": 7},
    "owner": "shop",
}  # fmt: skip


def test_everything_is_declared_at_once_then_found_unchanged(
    call: Call, manager: InMemoryManager
) -> None:
    planned = call(task("warren_apply", SHOP, check=True)).result
    before = manager.state.services, manager.state.secrets
    first, second = call(
        task("warren_apply", SHOP, diff=True), task("warren_apply", SHOP, diff=True)
    ).results

    assert before == ({}, {})
    assert [each["changed"] for each in (planned, first, second)] == [True, True, False], first
    assert planned["diff"] == first["diff"]
    assert PASSWORD not in json.dumps([planned, first, second])
    assert first["summary"] == [
        "shop: changed, 1 of 1 tasks running",
        "route www: changed, for www.shop.example/",
        "secret db: changed",
        "secret hub: changed",
        "config app: changed",
        "volume data: changed",
        "node m1: changed",
        "cluster: changed",
    ]
    state = manager.state
    assert (list(state.secrets), list(state.volumes)) == (["db", "hub"], ["data"])
    node = state.node_named("m1")
    assert node is not None
    assert node.spec.labels == {"zone": "north"}


def test_nothing_is_changed_if_one_object_is_refused(call: Call, manager: InMemoryManager) -> None:
    wrong = {**SHOP, "volumes": {"data": {"node": "nowhere"}}}
    roles = {"nodes": {"m1": {"roles": ["worker"]}}}

    refused, of_roles, empty = call(
        task("warren_apply", wrong), task("warren_apply", roles), task("warren_apply", {})
    ).results

    assert refused["msg"] == "data.node: node nowhere not found"
    assert of_roles["msg"].startswith("m1.roles: cannot be set in a declaration; use warren_node")
    assert empty["msg"] == "services: is empty: specify at least one manifest"
    state = manager.state
    assert (state.services, state.secrets, state.configs, state.routes) == ({}, {}, {}, {})


def test_prune_removes_what_its_owner_declares_no_longer(
    call: Call, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="free", image="free:1"))
    other = {"owner": "blog", "services": {"blog": {"image": "blog:1"}}}
    less = {"owner": "shop", "prune": True, "configs": {"app": {}}}
    call(task("warren_apply", SHOP), task("warren_apply", other))

    planned = call(task("warren_apply", less, check=True)).result
    there = sorted(manager.state.services)
    pruned, again, taking, nothing = call(
        task("warren_apply", less),
        task("warren_apply", less),
        task("warren_apply", {**less, "services": {"blog": {"replicas": 2}}}),
        task("warren_apply", {"owner": "shop", "prune": True, "allow_empty": True}),
    ).results

    stays = "it holds data; set prune_volumes to remove it with its data"
    assert planned["pruned"] == pruned["pruned"] == [
        {"object": "service shop", "removed": True, "stays": ""},
        {"object": "route www", "removed": True, "stays": ""},
        {"object": "secret db", "removed": True, "stays": ""},
        {"object": "secret hub", "removed": True, "stays": ""},
        {"object": "volume data", "removed": False, "stays": stays},
    ]  # fmt: skip
    assert there == ["blog", "free", "shop"]
    assert [planned["changed"], pruned["changed"], again["changed"]] == [True, True, False]
    assert taking["msg"].startswith("service blog is owned by blog, not by shop: omit it, or")
    assert nothing["changed"]
    state = manager.state
    assert sorted(state.services) == ["blog", "free"]
    assert (state.routes, state.secrets, state.configs) == ({}, {}, {})
    assert list(state.volumes) == ["data"]


def test_a_volume_is_pruned_with_its_data_on_request(call: Call, manager: InMemoryManager) -> None:
    less = {"owner": "shop", "prune": True, "prune_volumes": True, "configs": {"app": {}}}

    results = call(task("warren_apply", SHOP), task("warren_apply", less)).results

    assert results[1]["pruned"][-1] == {"object": "volume data", "removed": True, "stays": ""}
    assert not [each for each in manager.state.volumes.values() if not each.removing]


def test_managers_of_an_older_release_still_run_services(
    call: Call, manager: InMemoryManager
) -> None:
    manager.faults.unimplemented = {"ApplyDeclaration"}
    web = {"services": {"web": {"image": "web:1"}, "api": {"image": "api:1"}}}

    done, owned = call(
        task("warren_apply", web), task("warren_apply", {**web, "owner": "shop"})
    ).results

    assert done["changed"], done
    assert sorted(manager.state.services) == ["api", "web"]
    assert owned["msg"] == (
        "the manager runs an older release that does not support this request; upgrade the managers"
    )


def test_the_playbook_deploys_a_directory_and_removes_what_left_it(
    playbook: Play, manager: InMemoryManager, tmp_path: Path
) -> None:
    directory = tmp_path / "declaration"
    shutil.copytree(EXAMPLE, directory)
    flags = ("-e", f"deploy_src={directory}", "-e", "deploy_owner=shop", "-e", "deploy_prune=yes")

    first, second = playbook("deploy-service.yml", *flags), playbook("deploy-service.yml", *flags)
    there = sorted(manager.state.configs), sorted(manager.state.routes)
    (directory / "shop.yml").write_text("services: {shop: {image: 'shop:2', configs: []}}\n")
    third = playbook("deploy-service.yml", *flags)

    assert [changed(each.output) for each in (first, second, third)] == [1, 0, 1], first.output
    assert there == (["shop-settings"], ["www"])
    assert "config shop-settings: not declared, removed" in third.output
    assert (manager.state.configs, manager.state.routes) == ({}, {})


def test_the_documented_declaration_is_applied_by_its_play(
    playbook: Play, manager: InMemoryManager, tmp_path: Path
) -> None:
    declared, play, *_ = blocks_in("deploy/declarations.md")
    directory, file = tmp_path / "deploy", tmp_path / "play.yml"
    directory.mkdir()
    (directory / "shop.yml").write_text(declared)
    (directory / "settings.ini").write_text("[shop]\n")
    file.write_text(play.replace("[deploy]", f"[{directory}]"))

    played = playbook(str(file), "-e", f"vault_db_password={PASSWORD}")

    assert (played.code, changed(played.output)) == (0, 1), played.output
    state = manager.state
    assert list(map(sorted, (state.services, state.secrets, state.configs, state.routes))) == [
        ["shop"],
        ["db-password"],
        ["shop-settings"],
        ["www"],
    ]


def test_the_cluster_records_which_playbook_made_a_change(
    play: Play, manager: InMemoryManager
) -> None:
    played = play(task("warren_apply", {"services": {"shop": {"image": "shop:1"}}}))

    provenance = manager.state.services["shop"].provenance
    assert played.code == 0, played.output
    assert provenance is not None
    assert provenance.origin.endswith(".yml")


def test_drift_is_reported_with_the_user_and_job(
    playbook: Play, call: Call, manager: InMemoryManager, tmp_path: Path
) -> None:
    directory = tmp_path / "declaration"
    shutil.copytree(EXAMPLE, directory)
    call(task("warren_apply", {"src": [EXAMPLE], "owner": "shop"}))
    flags = ("-e", f"drift_src={directory}", "-e", "drift_owner=shop")

    same = playbook("drift.yml", *flags)
    job = {"services": {"shop": {"image": "shop:2"}}, "origin": "job 42 of https://awx.example"}
    call(task("warren_apply", job))
    differs = playbook("drift.yml", *flags)

    assert (same.code, changed(same.output)) == (0, 0), same.output
    assert "No drift detected." in same.output
    assert differs.code == 2
    assert "drift detected in service shop;" in differs.output
    assert '"before": "shop:2"' in differs.output
    assert '"origin": "job 42 of https://awx.example"' in differs.output
    provenance = manager.state.services["shop"].provenance
    assert provenance == Provenance(
        owner="shop",
        changed_at=provenance.changed_at if provenance else None,
        changed_by="root",
        origin="job 42 of https://awx.example",
        declared_keys=provenance.declared_keys if provenance else (),
    )


def test_deleted_keys_are_drift_and_a_warning_until_they_are_pruned(
    playbook, call, manager, tmp_path
):
    file = tmp_path / "shop.yml"
    shop = {"src": [str(file)], "owner": "shop"}
    file.write_text("services: {shop: {image: shop:1, ports: [{target: 80, published: 8081}]}}")
    call(task("warren_apply", shop))
    file.write_text("services: {shop: {image: shop:1}}")

    kept = call(task("warren_apply", shop)).result
    drift = playbook("drift.yml", "-e", f"drift_src={file} drift_owner=shop")
    pruned = playbook(
        "deploy-service.yml", "-e", f"deploy_src={file} deploy_owner=shop deploy_prune_keys=yes"
    )

    assert (kept["changed"], kept["undeclared_keys"]) == (
        False,
        [{"object": "service shop", "keys": ["ports"]}],
    )
    assert "service shop: no longer declared but still set: ports" in kept["summary"][-1]
    assert drift.code == 2
    assert "has keys that are no longer declared" in drift.output
    assert (pruned.code, manager.state.services["shop"].spec.ports) == (0, ())


def test_ansible_masks_a_secret_wherever_a_result_shows_it(play: Play) -> None:
    twice = {"secrets": SHOP["secrets"], "configs": {"app": {"content": f"key {PASSWORD}\n"}}}

    played = play(task("warren_apply", twice, diff=True), flags=("-vvv",))

    assert "+key " in played.output
    assert PASSWORD not in played.output


def test_many_new_services_share_one_wait_and_one_list_of_routes_and_nodes(
    call: Call, manager: InMemoryManager
) -> None:
    services = {
        f"web{n}": {
            "image": "web:1",
            "ports": [{"name": "http", "target": 80, "published": 8000 + n}],
            "routes": [{"host": f"web{n}.example", "tls": "off"}],
        }
        for n in range(12)
    }

    result = call(task("warren_apply", {"services": services, "wait_timeout": 20})).result

    assert [len(each["routes"]) for each in result["services"]] == [1] * 12, result
    assert not result.get("failed")
    # One list of routes belongs to the wait for the edge nodes.
    assert (manager.calls.count("ListRoutes"), manager.calls.count("ListNodes")) == (2, 1)


def test_a_failed_wait_reports_the_services_after_the_failed_one_too(
    call: Call, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="a", image="hangs"))
    services = {"a": {"image": "hangs"}, "b": {"image": "web:1"}}

    result = call(task("warren_apply", {"services": services, "wait_timeout": 1})).result

    assert (result["error"], result["changed"]) == ("WaitFailed", True)
    assert [each["changed"] for each in result["services"]] == [False, True]
