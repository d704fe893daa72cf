"""Everything that release 4087e76 stored can be read completely.

`tests/released/README.md` describes the samples. The cluster was created by c011b27 and then
upgraded, so its journals contain entries of both formats.
"""

import json
import subprocess
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pytest
from warren.api import convert
from warren.bootstrap import backups, node_files, volume_backups
from warren.config import Config
from warren.core.views import object_views
from warren.drivers.edge.config_versions import ConfigVersions
from warren.model.audit import AuditQuestion
from warren.model.nodes import NodeRole
from warren.model.services import Secret
from warren.reports import service_reports
from warren.state import apply, versions
from warren.state.cluster import ClusterState
from warren.store import audit_file, encryption
from warren.store.idempotency import IdempotentStateMachine
from warren.store.raft import inspection
from warren.store.raft.disks import RealDisk
from warren.store.raft.entries import EntryKind
from warren.store.raft.journal import JournalIdentity
from warren.worker.tasks.local_store import ProgressFile

from tests.unit.worker.worker_kit import stored_assignment

STORED = Path(__file__).parents[2] / "released" / "4087e76"
PASSPHRASE = Secret("keep-keep-keep")
BACKED_UP_AT = datetime(2026, 12, 26, 5, 41, tzinfo=UTC)


class Replica:
    """A state machine that applies the commands of a journal."""

    def __init__(self):
        self.state = ClusterState()

    def apply(self, command):
        self.state, outcome = apply.apply(self.state, convert.command_from_bytes(command))
        return convert.outcome_to_bytes(outcome)


@pytest.fixture(scope="module")
def state():
    return backups.read(STORED / "keep.backup", PASSPHRASE)[1]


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


def restricted(value, released):
    """Returns `value` without the keys that were added after the release."""
    if isinstance(value, dict) and isinstance(released, dict):
        return {key: restricted(value[key], released[key]) for key in released if key in value}
    if isinstance(value, list) and isinstance(released, list) and len(value) == len(released):
        return [restricted(*pair) for pair in zip(value, released, strict=True)]
    return value


def test_services_are_reported_as_the_release_reported_them(state):
    released = printed("service-ls")
    for service in released.values():
        del service["status"]["reason"]  # Messages are not part of the contract.

    current = {
        name: service_reports.report(object_views.service_view(state, name, BACKED_UP_AT))
        for name in state.services
    }

    assert sorted(current) == sorted(released)
    assert restricted(current, released) == released


def test_the_backup_contains_every_other_object(state):
    assert sorted(state.secrets) == sorted(printed("secret-ls"))
    assert sorted(state.configs) == sorted(printed("config-ls"))
    assert sorted(state.volumes) == sorted(printed("volume-ls"))
    assert sorted(state.leases) == sorted(printed("cluster-lease-show"))
    assert sorted(node.spec.name for node in state.nodes.values()) == sorted(printed("node-ls"))
    assert sorted(state.routes) == ["keep-www"]


def test_every_secret_can_be_decrypted(state):
    sealer = encryption.SecretCipher(state.cluster.id, state.secret_keys)

    values = [sealer.open("keep-secret", each) for each in state.secrets["keep-secret"].versions]

    assert values == [b"first", b"second"]
    assert encryption.find_corrupt_secrets(state) == ()


def test_replaying_the_journal_produces_the_state_in_the_backup(config, state):
    membership = node_files.read_membership(config)
    assert membership.roles == (NodeRole.MANAGER, NodeRole.WORKER)
    identity = JournalIdentity(cluster_id=membership.cluster_id, node_id=membership.node_id)

    log = inspection.read(RealDisk(node_files.raft_path(config)), identity)

    replica = Replica()
    machine = IdempotentStateMachine(
        replica, versions.COMMANDS_VERSION
    )  # The journal has a retried command.
    for entry in log.entries:
        if entry.kind == EntryKind.COMMAND and replica.state.index < state.index:
            machine.apply(entry.data)
    assert replica.state.cluster.ca_key  # Only a backup made by root contains the CA's key.
    cluster = replace(replica.state.cluster, ca_key=Secret(""))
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


def test_an_ingress_node_reads_its_certificates_and_users(tmp_path):
    extract("m1-var-lib-warren.tar.gz", tmp_path)

    served = ConfigVersions(tmp_path / "warren/edge").load().served

    assert sorted(served.certificates) == ["certificate-wiki-keep-example", "keep-tls"]
    assert (STORED / "own.pem").read_text() in served.certificates["keep-tls"].pem
    assert sorted(served.users) == ["keep-staff"]


def test_the_audit_trail_can_be_read_and_filtered(tmp_path):
    extract("m1-var-log-warren-audit.tar.gz", tmp_path)

    every = list(audit_file.read(tmp_path / "audit", AuditQuestion()))
    about_web = list(audit_file.read(tmp_path / "audit", AuditQuestion(object="wiki-web")))

    assert len(every) == 35
    assert len(about_web) == 3


def test_a_volume_backup_of_the_first_release_can_be_decrypted():
    backup = volume_backups.check(STORED / "keep-data-of-c011b27.volume", PASSPHRASE)

    assert volume_backups.describe(backup)["volume"] == "keep-data"
    assert backup.seal is not None
