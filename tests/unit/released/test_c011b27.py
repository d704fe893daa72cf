"""What release c011b27 stored opens whole: journals, node.json, the worker's files, a backup.

`tests/released/c011b27/` has the state directories of three managers, stopped one after another,
and a backup of their cluster. The keys in there open nothing else.
"""

import json
import subprocess
from datetime import timedelta
from pathlib import Path

import pytest
from warren.api import convert
from warren.bootstrap import backups, node_files
from warren.config import Config
from warren.model.images import HostImage
from warren.model.nodes import NodeRole
from warren.model.services import Secret
from warren.state import apply
from warren.state.cluster import ClusterState
from warren.store import encryption, store_pb2
from warren.store.raft import inspection
from warren.store.raft.disks import RealDisk
from warren.store.raft.entries import EntryKind
from warren.store.raft.journal import JournalIdentity
from warren.testing.builders import NOON
from warren.worker.tasks.image_usage import ImageUsageStore
from warren.worker.tasks.local_store import ProgressFile

from tests.unit.worker.worker_kit import stored_assignment

STORED = Path(__file__).parents[2] / "released" / "c011b27"
PASSPHRASE = Secret("keep-keep-keep")
MANAGERS = ("m1", "m2", "m3")


def backed_up() -> ClusterState:
    return backups.read(STORED / "keep.backup", PASSPHRASE)[1]


@pytest.fixture(params=MANAGERS)
def config(request: pytest.FixtureRequest, tmp_path: Path) -> Config:
    """Of a manager with these files, which is stopped."""
    archive = STORED / f"{request.param}-var-lib-warren.tar.gz"
    subprocess.run(["tar", "-xzf", archive, "-C", tmp_path], check=True)
    return Config(state_dir=tmp_path / "warren")


def test_the_backup_has_all_that_was_declared() -> None:
    state = backed_up()

    assert sorted(service.spec.name for service in state.services.values()) == [
        "hello",
        "keep-db",
        "keep-global",
        "keep-web",
    ]
    web = next(s.spec for s in state.services.values() if s.spec.name == "keep-web")
    assert web.env == {"GREETING": "grüße", "EMPTY": ""}
    assert [volume.spec.name for volume in state.volumes.values()] == ["keep-data"]
    assert encryption.find_corrupt_secrets(state) == ()


def test_the_journal_makes_the_state_that_was_backed_up(config: Config) -> None:
    membership = node_files.read_membership(config)
    assert membership is not None
    assert membership.roles == (NodeRole.MANAGER, NodeRole.WORKER)
    identity = JournalIdentity(cluster_id=membership.cluster_id, node_id=membership.node_id)
    wanted = backed_up()

    log = inspection.read(RealDisk(node_files.raft_path(config)), identity)

    assert log is not None
    state = ClusterState()
    for entry in log.entries:
        if entry.kind == EntryKind.COMMAND and state.index < wanted.index:
            command = store_pb2.Proposal.FromString(entry.data).command
            state, _ = apply.apply(state, convert.command_from_bytes(command))
    assert state == wanted


def test_a_worker_goes_on_with_its_assignment(config: Config) -> None:
    membership = node_files.read_membership(config)
    assert membership is not None
    tasks = (t for t in backed_up().tasks.values() if t.node_id == membership.node_id)
    wanted = {t.id: t.template for t in tasks if not t.status.state.terminal}

    assignment = stored_assignment(config.state_dir / "worker/assignment.db")

    assert assignment is not None
    assert sorted(assignment.services) == ["hello", "keep-db", "keep-global", "keep-web"]
    assert {t.id: t.template for t in assignment.tasks if t.id in wanted} == wanted != {}


def test_a_worker_remembers_images_beside_its_assignment(config: Config) -> None:
    path = config.state_dir / "worker/assignment.db"
    before = stored_assignment(path)

    ImageUsageStore(path).record([HostImage(id="sha256:a")], NOON)

    (known,) = ImageUsageStore(path).record([HostImage(id="sha256:a")], NOON + timedelta(days=1))
    assert known.last_used == NOON
    assert before is not None
    assert stored_assignment(path) == before


def test_a_worker_knows_how_its_tasks_were(config: Config) -> None:
    verdicts = config.state_dir / "worker/verdicts.json"

    kept = ProgressFile(config.state_dir / "worker/tasks.json")

    assert kept.task_ids() == frozenset(json.loads(verdicts.read_text()))
