"""Tests warren_node, warren_cluster, their _info modules and warren_context."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from warren.bootstrap import node_files
from warren.client import contexts
from warren.model.nodes import NodeRole
from warren.pki import certificates
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task
from tests.unit.manager.api.test_cluster_settings import CHANGED, NEED_HOOK, REFUSED, nested


@pytest.fixture
def host(tmp_path: Path) -> str:
    """Returns the configuration of a host whose state is in the test's directory."""
    path = tmp_path / "warren.toml"
    path.write_text(
        f'state_dir = "{tmp_path}/lib"\nrun_dir = "{tmp_path}/run"\n'
        'advertise_address = "127.0.0.1"\n'
    )
    return str(path)


def test_labels_are_set_once(play: Play, manager: InMemoryManager) -> None:
    wanted = {"name": "m1", "labels": {"zone": "north"}}

    played = play(
        task("warren_node", wanted, check=True),
        task("warren_node", {**wanted, "wait": True}),
        task("warren_node", wanted),
    )

    assert [each["changed"] for each in played.results] == [True, True, False]
    assert "+labels.zone: (hidden)" in played.output
    assert played.result["node"]["labels"] == {"zone": "north"}
    assert manager.state.nodes["m1"].spec.labels == {"zone": "north"}


def test_a_missing_node_is_reported(call: Call) -> None:
    refused = call(task("warren_node", {"name": "m9", "availability": "drain"})).result

    assert refused["msg"] == "node m9 not found"


def test_a_node_is_removed_once(call: Call, manager: InMemoryManager) -> None:
    gone = {"name": "m3", "state": "absent", "force": True}

    refused, first, second, left = call(
        task("warren_node", {**gone, "force": False}),
        task("warren_node", gone),
        task("warren_node", gone),
        task("warren_node_info", {}),
    ).results

    assert refused["error"] == "FailedPrecondition"
    assert (first["changed"], second["changed"]) == (True, False)
    assert [(n["name"], n["state"], n["leader"]) for n in left["nodes"]] == [
        ("m1", "ready", True),
        ("m2", "ready", False),
    ]


def test_a_wrong_token_is_refused_before_anything_is_done(
    call: Call, host: str, tmp_path: Path
) -> None:
    options: dict[str, Any] = {
        "name": "w1",
        "state": "joined",
        "manager_endpoints": ["127.0.0.1"],
        "config": host,
    }

    short, other, missing = call(
        task("warren_node", {**options, "token": "warren-1-w-abc"}),
        task("warren_node", {**options, "token": "hello"}),
        task("warren_node", options),
    ).results

    assert short["msg"].startswith("join token: is mistyped or truncated")
    assert other["msg"].startswith("join token: is not a join token")
    assert missing["msg"] == "token is required because this host is not a cluster member yet"
    assert not (tmp_path / "lib").exists()


def test_a_cluster_is_created_once_and_left_once(play: Play, host: str) -> None:
    create = {"name": "demo", "node_name": "m1", "config": host}
    leave = {"state": "left", "config": host}

    played = play(
        task("warren_cluster", create, check=True),
        task("warren_cluster_info", {"local": True}),
        task("warren_cluster", create),
        task("warren_node", {"name": "m1", "state": "joined", "config": host}),
        task("warren_node", leave),
        task("warren_node", leave),
    )

    checked, _, created, member, left, left_again = played.results
    assert (checked["changed"], checked["created"]) == (True, True)
    assert (created["changed"], created["created"]) == (True, True)
    assert "+name: demo" in played.output
    assert (created["cluster"]["name"], created["cluster"]["protect_nodes"]) == ("demo", True)
    assert len(created["cluster"]["ca_digest"]) == 64
    assert member["changed"] is False
    assert member["membership"]["roles"] == ["manager", "worker"]
    assert (left["changed"], left_again["changed"]) == (True, False)


def test_no_cluster_is_created_on_etcd_without_its_settings(call: Call, host: str) -> None:
    create = {"name": "demo", "node_name": "m1", "config": host}

    checked, refused, on_raft = call(
        task("warren_cluster", {**create, "store": "etcd"}, check=True),
        task("warren_cluster", {**create, "store": "etcd"}),
        task("warren_cluster", {**create, "store": "raft"}),
    ).results

    assert "has no etcd settings" in checked["msg"]
    assert refused["msg"] == checked["msg"]
    assert on_raft["created"]


def test_the_acme_server_is_a_setting(play: Play, manager: InMemoryManager) -> None:
    acme = {"email": "ops@shop.example", "dns_hook": "/usr/local/bin/dns"}
    manager.put(a_spec("web"))

    played = play(
        task("warren_cluster", {"acme": acme}, check=True),
        task("warren_cluster", {"acme": acme}),
        task("warren_cluster", {"acme": acme}),
        task("warren_cluster", {"acme": {"email": "ops"}}),
        task("warren_cluster", {"acme": {"email": "a@b.example", "ca": "/etc/ssl/ca.pem"}}),
    )

    checked, changed, same, no_address, no_pem = played.results
    assert (checked["changed"], changed["changed"], same["changed"]) == (True, True, False)
    assert "\n+acme.email: ops@shop.example\n" in played.output
    paths = [each["path"] for each in changed["changes"]]
    assert paths == ["acme.email", "acme.dns_hook"]
    assert no_address["msg"].startswith("cluster.acme.email: 'ops' is not an email address")
    told = "cluster.acme.ca: '/etc/ssl/ca.pem' is not a PEM certificate bundle"
    assert no_pem["msg"].startswith(told)


def test_every_setting_is_an_option_that_changes_or_is_refused(
    call: Call, manager: InMemoryManager
) -> None:
    manager.put(a_spec("web"))
    manager.store_conditions()

    for path, value in CHANGED.items():
        options = nested(path, value)
        if path in NEED_HOOK:
            options["acme"]["dns_hook"] = "/bin/hook"
        results = call(
            task("warren_cluster", options, check=True),
            task("warren_cluster", options),
            task("warren_cluster", options),
        ).results
        assert [(each["failed"], each["changed"]) for each in results] == [
            (False, True),
            (False, True),
            (False, False),
        ], (path, results)
    for path, (_, other) in REFUSED.items():
        refused = call(task("warren_cluster", nested(path, other), check=True)).result
        assert (refused["error"], refused["path"]) == ("InvalidInput", f"cluster.{path}")


def test_settings_are_compared_with_the_live_cluster(play: Play) -> None:
    wanted = {"node_down_after": "10s", "default_access": "closed"}

    played = play(
        task("warren_cluster", wanted, check=True),
        task("warren_cluster", wanted),
        task("warren_cluster", wanted),
        task("warren_cluster", {"node_down_after": "soon"}),
        task("warren_cluster_info", {}),
    )

    *changes, refused, read = played.results
    assert [each["changed"] for each in changes] == [True, True, False]
    for line in ("-node_down_after: 6s", "+node_down_after: 10s", "+default_access: closed"):
        assert f"\n{line}\n" in played.output
    assert changes[0]["cluster"]["node_down_after"] == "10s"
    assert refused["msg"].startswith("cluster.node_down_after: 'soon' is not a duration")
    assert read["cluster"]["node_down_after"] == "10s"
    assert [each["name"] for each in read["cluster"]["managers"]] == ["m1", "m2", "m3"]


def test_tokens_are_made_but_not_in_check_mode(call: Call, manager: InMemoryManager) -> None:
    wanted = {"join_tokens": [{"role": "manager", "expires_in": "1h"}]}

    checked, made = call(
        task("warren_cluster", wanted, check=True), task("warren_cluster", wanted)
    ).results

    assert (checked["changed"], checked["join_tokens"]) == (True, [])
    assert made["join_tokens"][0]["token"].startswith("warren-1-m-")
    assert [token.role for token in manager.state.tokens.values()] == [NodeRole.MANAGER]


def test_a_context_is_requested_signed_and_kept(
    play: Play, manager: InMemoryManager, tmp_path: Path
) -> None:
    digest = certificates.digest(manager.authority.certificate).hex()
    request = {"name": "demo", "state": "requested", "ca_digest": digest}
    keep = {
        "name": "demo",
        "certificate": "{{ result_2.operator.certificate }}",
        "ca_certificate": "{{ result_2.operator.ca_certificate }}",
        "endpoints": "{{ result_2.operator.endpoints }}",
    }

    played = play(
        task("warren_context", request),
        task("warren_context", request),
        task("warren_cluster", {"operator_csr": "{{ result_1.csr }}"}),
        task("warren_context", keep, check=True),
        task("warren_context", keep),
        task("warren_context", keep),
        task("warren_context", request),
        task("warren_context", {**request, "ca_digest": "00"}),
        task("warren_context", {"name": "demo", "use": False}, check=True),
    )

    file = tmp_path / "config" / "contexts" / "demo.yml"
    first, second, _, checked, kept, again, later, other, unused = played.results
    assert (first["changed"], first["needed"]) == (True, True)
    assert (second["changed"], second["needed"]) == (False, True)
    assert [each["changed"] for each in (checked, kept, again)] == [True, True, False]
    assert (later["needed"], later["csr"], later["changed"]) == (False, "", False)
    assert other["needed"]
    assert unused["diff"]["after"] == unused["diff"]["before"]
    assert file.stat().st_mode & 0o777 == 0o600
    assert "PRIVATE KEY" in file.read_text()
    assert "PRIVATE KEY" not in played.output + json.dumps(played.results)
    assert (tmp_path / "config" / "current-context").read_text() == "demo\n"


@pytest.mark.parametrize(("before", "after"), [("other", "other"), ("", "demo"), ("gone", "demo")])
def test_the_role_selects_only_a_new_context_or_one_that_is_needed(
    play: Play, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, before: str, after: str
) -> None:
    monkeypatch.setenv("WARREN_CONFIG_DIR", str(tmp_path / "config"))
    role = Path(__file__).parents[2] / "roles" / "cluster" / "tasks"
    texts = "".join((role / name).read_text() for name in ("access.yml", "ready.yml"))
    assert texts.count("keep_current: true") == texts.count("endpoints: ") == 3

    def install(name: str) -> None:
        fields = ("certificate", "ca_certificate", "endpoints")
        signed = {key: f"{{{{ result_1.operator.{key} }}}}" for key in fields}
        play(
            task("warren_context", {"name": name, "state": "requested"}),
            task("warren_cluster", {"operator_csr": "{{ result_0.csr }}"}),
            task("warren_context", {"name": name, "keep_current": True, **signed}),
        )
        assert contexts.current() == name

    install("demo")
    install("other")
    (contexts.directory() / "current-context").write_text(before)

    (again,) = play(task("warren_context", {"name": "demo", "keep_current": True})).results

    assert (contexts.current(), again["changed"]) == (after, before != after)


def test_a_certificate_for_another_key_is_refused(play: Play) -> None:
    csr = certificates.signing_request(certificates.new_key(), "op")
    keep = {
        "name": "demo",
        "certificate": "{{ result_0.operator.certificate }}",
        "ca_certificate": "{{ result_0.operator.ca_certificate }}",
        "endpoints": "{{ result_0.operator.endpoints }}",
    }

    _, refused = play(
        task("warren_cluster", {"operator_csr": csr}), task("warren_context", keep)
    ).results

    assert refused["msg"] == "certificate: does not match any private key of this context"


def test_extra_task_networks_are_planned_and_added_once(call, manager):
    manager.store_conditions()
    step = task("warren_cluster", {"extra_task_networks": ["10.96.0.0/14"]})

    played = call({**step, "check_mode": True, "diff": True}, step, step)

    assert [each["changed"] for each in played.results] == [True, True, False]
    assert "10.96.0.0/14" in played.results[0]["diff"]["after"]
    assert manager.state.cluster.spec.extra_task_networks == ("10.96.0.0/14",)


def test_a_full_network_causes_a_warning(call, manager):
    state = manager.state
    spec = replace(state.cluster.spec, mesh_network="10.86.0.0/30")
    manager.state = replace(state, cluster=replace(state.cluster, spec=spec))

    (result,) = call(task("warren_cluster", {})).results

    assert result["warnings"][0].startswith("mesh_network is full: ")


def test_a_control_node_that_is_also_a_node_needs_no_root(
    call: Call, monkeypatch: pytest.MonkeyPatch
) -> None:
    def deny(_config: object) -> None:
        raise PermissionError(13, "Permission denied", "/var/lib/warren/node.json")

    monkeypatch.setattr(node_files, "read_membership", deny)

    result = call(task("warren_cluster", {"task_history": 7})).result

    assert result["cluster"]["task_history"] == 7
