"""Tests every playbook as an AWX job, and the workflow in extensions/awx."""

import json
import os
import tempfile
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.client import connect
from warren.model.rollouts import RolloutState, UpdatePolicy
from warren.model.services import MountSpec, ServiceMode, ServiceSpec
from warren.model.volumes import VolumeSpec
from warren.pki import certificates

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules import awx
from tests.modules.awx import ROOT, Awx
from tests.modules.fake_awx import inject

AT_ONCE = UpdatePolicy(parallelism="100%", monitor=timedelta())
CANARY = {"service_name": "shop", "service_image": "shop:2", "judge_seconds": 0}
SECRET = "correct horse battery"
PYTHON = "{{ ansible_playbook_python }}"
HOST = {"ansible_connection": "local", "ansible_python_interpreter": PYTHON}
HOSTS = {"m1": HOST, "m2": HOST, "m3": HOST}


@pytest.fixture(scope="session")
def jobs() -> Iterator[Awx]:
    with awx.started() as server:
        yield server


@pytest.fixture
def server(jobs: Awx, manager: InMemoryManager) -> Awx:
    """Provides AWX with a credential for a cluster where the service shop is at its second
    revision.
    """
    for image in ("shop:0", "shop:1"):
        manager.put(a_service(image))
    socket = jobs.directory / "manager.sock"
    socket.unlink(missing_ok=True)
    jobs.environment = {"WARREN_ENDPOINTS": manager.listen_unix(socket)}
    socket.chmod(0o666)
    return jobs


def a_service(image: str) -> ServiceSpec:
    return ServiceSpec(name="shop", image=image, replicas=2, update=AT_ONCE)


def rollouts(manager: InMemoryManager) -> list[tuple[int, RolloutState]]:
    """Returns the target revision and state of each of the service's rollouts."""
    found = manager.state.services["shop"].rollouts
    return [(each.to_revision, each.state) for each in found]


def test_a_canary_that_is_approved_is_promoted(server: Awx, manager: InMemoryManager) -> None:
    ran = server.workflow(CANARY)

    assert ran == [("deploy", ""), ("judge", ""), ("approve", ""), ("promote", "")]
    assert rollouts(manager) == [(2, RolloutState.COMPLETE), (3, RolloutState.COMPLETE)]
    shop = manager.state.services["shop"]
    assert (shop.spec.update, shop.rollout.policy.parallelism) == (AT_ONCE, "100%")


def test_an_unapproved_canary_is_rolled_back(server: Awx, manager: InMemoryManager) -> None:
    ran = server.workflow(CANARY, approved=False)

    assert [name for name, _ in ran] == ["deploy", "judge", "approve", "abort"]
    assert "shop was rolled back to revision 2: see the preceding jobs for the cause" in ran[-1][1]
    assert rollouts(manager)[1:] == [(3, RolloutState.ROLLED_BACK)]


@pytest.mark.parametrize("ended", [(), ("deploy",)], ids=["it-waits-in-vain", "awx-ends-it"])
def test_a_deployment_that_timed_out_is_rolled_back(
    server: Awx, manager: InMemoryManager, ended: tuple[str, ...]
) -> None:
    answers = {**CANARY, "service_image": "hangs:2", "deploy_wait_timeout": "1"}

    ran = server.workflow(answers, ended=ended)

    assert [name for name, _ in ran] == ["deploy", "abort"]
    assert rollouts(manager)[1:] == [(3, RolloutState.ROLLED_BACK)]


def test_a_workflow_neither_checks_nor_aborts_another_users_rollout(
    server: Awx, manager: InMemoryManager
) -> None:
    ran = server.workflow(CANARY, before={"judge": lambda: manager.put(a_service("hangs:3"))})

    assert [name for name, _ in ran] == ["deploy", "judge", "abort"]
    assert "is superseded" in ran[1][1]
    assert "shop had no rollout to abort" in ran[2][1]
    assert rollouts(manager)[1:] == [(3, RolloutState.SUPERSEDED), (4, RolloutState.RUNNING)]


def test_a_workflow_that_finds_nothing_to_change_succeeds(
    server: Awx, manager: InMemoryManager
) -> None:
    ran = server.workflow({**CANARY, "service_image": "shop:1"})

    assert ran[-1] == ("promote", "")
    assert rollouts(manager) == [(2, RolloutState.COMPLETE)]


def test_the_credential_type_leads_to_the_cluster(jobs: Awx, manager: InMemoryManager) -> None:
    """Uses an Ansible process that is started for this job alone."""
    key = certificates.new_key()
    request = certificates.signing_request(key, "awx")
    now = datetime.now(UTC)
    inputs = {
        "endpoints": manager.listen_tls(),
        "ca": manager.authority.certificate,
        "cert": certificates.sign_operator(manager.authority, request, name="awx", now=now),
        "key": str(key),
    }
    jobs.environment, files = inject(awx.OBJECTS["awx_credential_type"], inputs, jobs.directory)
    for path, text in files.items():
        path.write_text(text)
        os.chown(path, awx.NOBODY, awx.NOBODY)

    ran = jobs.run("playbooks/rotate_mesh_keys.yml", {"warren_mesh_key_nodes": "m2"}, cold=True)

    assert (ran.code, "mesh keys rotated: m2" in ran.output) == (0, True), ran.output
    assert key.splitlines()[1] not in ran.events


SHOP = "{name: shop, image: 'shop:2'}"
UNFIT = "the module is not running as root: set ansible_become: true"
JOBS: dict[str, tuple[dict[str, Any], int, str]] = {
    "audit": (
        {"audit_report": "DIRECTORY/a.html, DIRECTORY/a.json", "audit_fail_on": "Never"},
        0,
        "a.html, /",
    ),
    "backup": (
        {"warren_backup_dest": "DIRECTORY", "warren_backup_keep": "3"},
        0,
        "file: DIRECTORY/demo-",
    ),
    "blue_green_service": ({"service": SHOP, "blue_green_promote": "yes"}, 0, "shop: changed"),
    "bundle --check": ({"warren_bundle_releases": "trixie"}, 0, "changed=1"),
    "canary_service": ({"service": SHOP, "canary_weights": "10, 50"}, 0, "shop: changed"),
    "drift": ({"drift_src": "DIRECTORY/none.yml"}, 2, "none.yml"),
    "deploy_service": ({"service": SHOP, "deploy_wait_timeout": "60"}, 0, "shop: changed"),
    "etcd": ({"warren_store": "etcd"}, 2, "set warren_etcd_endpoints"),
    "maintain": (
        {"maintain_nodes": "m1, m2", "maintain_tasks": "DIRECTORY/work.yml"},
        0,
        "Worked",
    ),
    "mesh --check": ({"warren_mesh_group": "warren_managers"}, 2, UNFIT),
    "move_store": ({"warren_store": "raft", "move_store_timeout": "60"}, 0, "already uses raft"),
    "peering": (
        {"warren_peering_acceptor": "west", "warren_peering_dialer": ""},
        2,
        "the contexts of two different clusters",
    ),
    "promote": ({"service_name": "shop", "promote_full": "yes"}, 2, "needs no promotion"),
    "rebalance": ({"rebalance_budget": "2"}, 0, "0 tasks moved"),
    "recover": ({}, 2, "no reachable manager among m1, m2, m3"),
    "remove_service": ({"service_name": "shop", "remove_wait": "yes"}, 0, "changed=1"),
    "remove_node --check --limit=m1": (
        {"warren_reset_confirm": "yes"},
        0,
        "Remove the drained node from the cluster",
    ),
    "rename_node --check": ({"rename_moves_tasks": "no"}, 0, "failed=0"),
    "replace_node --check --limit=m1": ({"replace_volumes": "yes"}, 2, UNFIT),
    "reset --check --limit=m1": ({"warren_reset_confirm": "yes"}, 0, "failed=0"),
    "restore --check": ({"warren_restore_archive": "DIRECTORY/no.backup"}, 2, UNFIT),
    "rollback": (
        {"service_name": "shop", "rollback_revision": "1", "rollback_wait": "no"},
        0,
        "shop: from revision 2 to 1",
    ),
    "rotate_ca": (
        {"warren_ca_overlap": "2d", "warren_ca_timeout": "60"},
        0,
        "the old CA will be retired at",
    ),
    "rotate_join_tokens": ({"join_token_max_age": "0s"}, 0, "failed=0"),
    "rotate_mesh_keys": ({"warren_mesh_key_nodes": "m1, m3"}, 0, "mesh keys rotated: m1, m3"),
    "rotate_secret": (
        {"secret_name": "key", "secret_value": SECRET, "secret_labels": "a=b"},
        0,
        "key: version 1",
    ),
    "rotate_secrets_key": ({"secrets_key_timeout": "60"}, 0, "versions were re-encrypted"),
    "run_job": (
        {"job_name": "tidy", "run_env": "TO=7", "run_args": "up, now"},
        0,
        "run 1 of tidy: succeeded",
    ),
    "upgrade --check": ({"upgrade_serial": "2"}, 2, UNFIT),
    "upgrade_os --check": ({"upgrade_os_reboot": "never"}, 2, "waiting for become success"),
    "site --check": ({"warren_preflight_releases": "bookworm, trixie"}, 2, UNFIT),
    "unlock": ({"warren_cluster_unlock_key": SECRET}, 0, "failed=0"),
}


@pytest.mark.parametrize("job", JOBS)
def test_a_playbook_runs_with_answers_as_text(
    server: Awx, manager: InMemoryManager, job: str
) -> None:
    """Runs on this machine as AWX's non-root user, and checks that no event contains a secret."""
    playbook, *flags = job.split()
    answers, code, sentence = json.loads(
        json.dumps(JOBS[job]).replace("DIRECTORY", str(server.directory))
    )
    answers["warren_backup_passphrase"] = SECRET
    manager.put(ServiceSpec(name="tidy", image="tidy:1", mode=ServiceMode.JOB))
    (server.directory / "work.yml").write_text("- ansible.builtin.debug: {msg: Worked}\n")

    ran = server.run(f"playbooks/{playbook}.yml", answers, *flags, hosts=HOSTS)

    assert (ran.code, sentence in ran.output) == (code, True), ran.output
    assert SECRET not in ran.events


@pytest.mark.parametrize(("kind", "name"), [("volume", "data"), ("stack", "shop")])
def test_a_volume_is_backed_up_and_may_be_restored(
    server: Awx, manager: InMemoryManager, kind: str, name: str
) -> None:
    with connect(endpoints=[server.environment["WARREN_ENDPOINTS"]]) as client:
        client.apply_volume(VolumeSpec(name="data"), ())
    mount = MountSpec(source="data", target="/data")
    manager.put(ServiceSpec(name="pg", image="pg:1", stack="shop", mounts=(mount,)))
    directory = Path(tempfile.mkdtemp(dir=server.directory))
    (directory / "volumes" / manager.state.volumes["data"].directory).mkdir(parents=True)
    config = directory / "warren.toml"
    config.write_text(f'state_dir = "{directory}/lib"\nvolumes_dir = "{directory}/volumes"\n')
    for path in (directory, *directory.rglob("*")):
        os.chown(path, awx.NOBODY, awx.NOBODY)
    answers = {
        "volume_name": "data",
        "stack": "shop",
        "stack_exclude": "",
        "stack_node": "",
        f"{kind}_dest": str(directory),
        f"{kind}_keep": "2",
        "volume_quiesce": "stop",
        "volume_move": "no",
        "warren_backup_passphrase": SECRET,
    }
    host = {"volume_host_config": str(config), "volume_host_python": PYTHON}

    saved = server.run(f"playbooks/backup_{kind}.yml", answers, extra_vars=host, hosts=HOSTS)
    archives = [str(path) for path in directory.glob(f"{name}-*")]
    answers[f"{kind}_archive"] = "".join(archives)
    restored = server.run(
        f"playbooks/restore_{kind}.yml", answers, "--check", extra_vars=host, hosts=HOSTS
    )

    assert [saved.code, restored.code] == [0, 0], saved.output + restored.output
    assert len(archives) == 1
    assert SECRET not in saved.events + restored.events


def test_every_playbook_is_tried() -> None:
    tried = {job.split()[0] for job in JOBS}
    tried |= {"backup_volume", "restore_volume", "backup_stack", "restore_stack"}

    assert tried == {path.stem for path in (ROOT / "playbooks").glob("*.yml")}


BAD: dict[str, tuple[str, dict[str, Any], str]] = {
    "number": (
        "remove_service",
        {"service_name": "shop", "remove_wait_timeout": "soon"},
        "remove_wait_timeout: 'soon' is not a number",
    ),
    "mapping": ("deploy_service", {"service": "shop"}, "service: the value is not a mapping"),
    "list": (
        "rotate_mesh_keys",
        {"warren_mesh_key_nodes": "[a"},
        "warren_mesh_key_nodes: the value is not a list",
    ),
}


@pytest.mark.parametrize("what", BAD)
def test_an_invalid_survey_answer_is_rejected_by_name(server: Awx, what: str) -> None:
    playbook, answers, sentence = BAD[what]

    ran = server.run(f"playbooks/{playbook}.yml", answers)

    assert (ran.code, sentence in ran.output) == (2, True), ran.output
