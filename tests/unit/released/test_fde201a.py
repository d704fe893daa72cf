"""Everything that release fde201a stored can be read completely.

`tests/released/README.md` describes the samples. The cluster was created by 4087e76 and then
upgraded, so its journals contain entries of both releases.
"""

import json
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest
from warren.bootstrap import backups, node_files
from warren.config import Config
from warren.core.views import object_views
from warren.drivers.edge.config_versions import ConfigVersions
from warren.model.audit import AuditQuestion
from warren.model.services import Secret
from warren.reports import service_reports
from warren.state import versions
from warren.store import audit_file, encryption
from warren.store.idempotency import IdempotentStateMachine
from warren.store.raft import inspection
from warren.store.raft.disks import RealDisk
from warren.store.raft.entries import EntryKind
from warren.store.raft.journal import JournalIdentity
from warren.worker.tasks.local_store import ProgressFile

from tests.unit.released.test_4087e76 import PASSPHRASE, Replica, restricted
from tests.unit.worker.worker_kit import stored_assignment

STORED = Path(__file__).parents[2] / "released" / "fde201a"


@pytest.fixture(scope="module")
def backup():
    return backups.read(STORED / "keep.backup", PASSPHRASE)


@pytest.fixture
def state(backup):
    return backup[1]


@pytest.fixture(params=["m1", "m2", "m3"])
def config(request, tmp_path):
    """Returns the configuration of a stopped manager that has the released files."""
    extract(f"{request.param}-var-lib-warren.tar.gz", tmp_path)
    return Config(state_dir=tmp_path / "warren")


def extract(archive, directory):
    subprocess.run(["tar", "-xzf", STORED / archive, "-C", directory], check=True)


def printed(command):
    """Returns what the release printed for `warren <command> -o json`, by object name."""
    objects = json.loads((STORED / f"said-{command}.json").read_text())
    return {each["name"]: each for each in objects}


def test_services_are_reported_as_the_release_reported_them(backup, state):
    released = printed("service-ls")
    for service in released.values():
        del service["status"]["reason"]  # Messages are not part of the contract.
    del released["newer-api"]["status"]["autoscale"]  # Only the leader has the measurements.

    current = {
        name: service_reports.report(
            object_views.service_view(state, name, backup[0].head.created_at)
        )
        for name in state.services
    }

    assert sorted(current) == sorted(released)
    assert restricted(current, released) == released


@pytest.mark.parametrize(
    ("field", "command"),
    [
        ("secrets", "secret-ls"),
        ("configs", "config-ls"),
        ("volumes", "volume-ls"),
        ("rankings", "ranking-ls"),
        ("admission_policies", "admission-policy-ls"),
        ("custom_resource_definitions", "crd-ls"),
    ],
)
def test_the_backup_contains_every_object_that_the_release_listed(state, field, command):
    assert printed(command)
    assert sorted(getattr(state, field)) == sorted(printed(command))


def test_the_backup_contains_what_the_release_added(state):
    nodes = {node.id: node.spec.name for node in state.nodes.values()}
    roles = {access.name: access.role.value for access in state.accesses.values()}

    assert sorted(nodes.values()) == sorted(printed("node-ls"))
    assert json.loads(state.custom_resources["database/orders"].spec.spec) == {
        "engine": "postgres",
        "version": "16.10",
    }
    assert (nodes[state.volumes["keep-data"].node_id], roles["dora"]) == ("m3", "deployer")
    assert versions.version_of(state) == 6


def test_every_secret_can_be_decrypted(state):
    assert state.secrets
    assert encryption.find_corrupt_secrets(state) == ()


def test_replaying_the_journal_produces_the_state_in_the_backup(config, state):
    membership = node_files.read_membership(config)
    identity = JournalIdentity(cluster_id=membership.cluster_id, node_id=membership.node_id)

    log = inspection.read(RealDisk(node_files.raft_path(config)), identity)

    replica = Replica()
    machine = IdempotentStateMachine(replica, versions.COMMANDS_VERSION)
    for entry in log.entries:
        if entry.kind == EntryKind.COMMAND and replica.state.index < state.index:
            machine.apply(entry.data)
    # Only a backup made by root contains the CA's key and the identity CA.
    assert replica.state.cluster.identity_ca is not None
    cluster = replace(replica.state.cluster, ca_key=Secret(""), identity_ca=None)
    assert replace(replica.state, cluster=cluster) == state


def test_a_worker_resumes_its_assignment(config, state):
    node_id = node_files.read_membership(config).node_id
    running = {
        task.id: task.template
        for task in state.tasks.values()
        if task.node_id == node_id and not task.status.state.terminal
    }

    assignment = stored_assignment(config.state_dir / "worker/assignment.db")

    assert running
    assert {task.id: task.template for task in assignment.tasks if task.id in running} == running


def test_a_worker_reads_the_progress_of_its_tasks(tmp_path):
    extract("m1-var-lib-warren.tar.gz", tmp_path)
    path = tmp_path / "warren/worker/tasks.json"
    stored = frozenset(json.loads(path.read_text()))

    assert stored
    assert ProgressFile(path).task_ids() >= stored


def test_an_ingress_node_reads_its_certificates_and_users(config):
    served = ConfigVersions(config.state_dir / "edge").load().served

    assert "keep-tls" in served.certificates
    assert sorted(served.users) == ["keep-staff"]


def test_the_audit_trail_can_be_read(tmp_path):
    extract("m1-var-log-warren-audit.tar.gz", tmp_path)
    lines = sum(len(each.read_text().splitlines()) for each in (tmp_path / "audit").iterdir())

    every = list(audit_file.read(tmp_path / "audit", AuditQuestion()))

    assert len(every) == lines > 0
