"""Tests that a demoted manager's log is removed atomically, and never if it is the only copy."""

import errno
import os
import shutil
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import NoReturn

import pytest
from warren.bootstrap import demotion, node_files, recover
from warren.config import Config
from warren.manager import main
from warren.model.assignments import ManagerAddress
from warren.model.errors import FailedPrecondition, Unavailable
from warren.model.nodes import NodeRole
from warren.store.raft.disks import RealDisk
from warren.testing.builders import NOON

from tests.unit.bootstrap.test_recover import ME
from tests.unit.bootstrap.test_recover import config as config

JOURNAL = "raft/journal-00000001"


def journals(config: Config) -> list[str]:
    found = config.state_dir.rglob("journal-*")
    return sorted(str(path.relative_to(config.state_dir)) for path in found)


def start_as_worker(config: Config) -> int:
    node_files.write_membership(config, replace(ME, roles=(NodeRole.WORKER,)))
    path = config.state_dir / "warren.toml"
    path.write_text(f'state_dir = "{config.state_dir}"\n')
    return main.run(path)


def fail(*_: object) -> NoReturn:
    raise OSError(errno.EIO, os.strerror(errno.EIO))


def test_a_manager_that_starts_on_a_worker_removes_its_log(config: Config) -> None:
    assert start_as_worker(config) == main.EX_CONFIG
    assert journals(config) == []


def test_the_only_voter_keeps_its_log_whatever_node_json_says(
    config: Config, capsys: pytest.CaptureFixture[str]
) -> None:
    recover.force_single_member(config, ["n2", "n3"], NOON)
    before = journals(config)

    assert start_as_worker(config) == main.EX_CONFIG

    assert journals(config) == before
    assert capsys.readouterr().err.endswith("because m1 is its only voter\n")


def test_a_log_that_cannot_be_read_is_kept(config: Config) -> None:
    (config.state_dir / JOURNAL).write_bytes(b"damaged")

    with pytest.raises(FailedPrecondition, match="may be the only copy"):
        demotion.remove_log(config, ME)

    assert journals(config) == [JOURNAL]


def test_a_log_in_use_is_kept(config: Config) -> None:
    with closing(RealDisk(node_files.raft_path(config))), pytest.raises(Unavailable):
        demotion.remove_log(config, ME)

    assert journals(config) == [JOURNAL]


@pytest.mark.parametrize(
    ("is_mount_point", "aside"), [(False, "raft.demoted"), (True, "raft/raft.demoted")]
)
def test_an_interrupted_removal_leaves_the_log_aside_and_is_finished_later(
    config: Config, monkeypatch: pytest.MonkeyPatch, is_mount_point: bool, aside: str
) -> None:
    def rename(path: Path, target: Path) -> None:
        if is_mount_point and path == node_files.raft_path(config):
            raise OSError(errno.EBUSY, os.strerror(errno.EBUSY))
        path.replace(target)

    with monkeypatch.context() as patch:
        patch.setattr(Path, "rename", rename)
        patch.setattr(shutil, "rmtree", fail)
        with pytest.raises(Unavailable, match="Input/output error"):
            demotion.remove_log(config, ME)
    interrupted = journals(config)
    demotion.finish_removal(config)

    assert interrupted == [f"{aside}/journal-00000001"]
    assert journals(config) == []


def test_the_only_manager_keeps_its_key_for_etcd(config: Config) -> None:
    shutil.rmtree(node_files.raft_path(config))
    node_files.etcd_path(config).mkdir()
    key = node_files.store_path(config)
    key.write_text("{}")
    own = ManagerAddress(node_id=ME.node_id, name=ME.name, api="10.0.0.1:7443", raft="")
    node_files.write_membership(config, replace(ME, managers=(own,)))

    with pytest.raises(FailedPrecondition, match="keeping the key for etcd"):
        demotion.remove_log(config, ME)
    was_kept = key.exists()
    node_files.write_membership(config, replace(ME, managers=(own, replace(own, node_id="other"))))
    demotion.remove_log(config, ME)

    assert (was_kept, key.exists(), node_files.etcd_path(config).exists()) == (True, False, False)
