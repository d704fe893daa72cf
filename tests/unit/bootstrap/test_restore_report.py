"""Tests the list of what a restored cluster still lacks."""

import shlex
from dataclasses import replace
from pathlib import Path

import pytest
from warren.bootstrap import restore_report
from warren.bootstrap.restore_report import Commands, Gaps
from warren.cli.main import build_parser
from warren.client import connect
from warren.model.provenance import Provenance
from warren.model.pushed_images import PushedImage
from warren.model.volumes import DataState, Volume
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_node, a_secret, a_state, a_volume, an_access
from warren.testing.federation_builders import a_peering

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.harness.in_memory.manager import InMemoryManager

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]

ROOT = Path(__file__).parents[3]
COMMANDS = Commands(context="demo", inventories=("my hosts",))
PLAYBOOK = "ansible-playbook -i 'my hosts' warren.core."
IMAGE = PushedImage(digest=f"sha256:{'a' * 64}", names=("app:1",), pushed_at=NOON)


def used(name: str, node: str) -> Volume:
    return replace(a_volume(name, node=node), data=DataState.PRESENT)


def a_backup() -> ClusterState:
    volumes = [used("db", "m1"), used("files", "w9"), a_volume("unused")]
    state = a_state(nodes=[a_node("m1"), a_node("w9")], volumes=volumes)
    return replace(state, images={IMAGE.digest: IMAGE})


def test_nothing_is_missing_on_hosts_that_have_their_disks() -> None:
    files = {"m1": ["db.v1"], "w9": ["files.v1", "a" * 64]}

    assert restore_report.predict(a_backup(), files) == Gaps()


def test_each_missing_item_has_its_commands() -> None:
    gaps = restore_report.predict(a_backup(), {"m1": ["db2.v1"], "w2": ["db.v2", ".db.v3.new"]})

    release = "warren --context demo volume release"
    restore = f"{PLAYBOOK}restore_volume -e volume_name={{}} -e volume_archive=FILE"
    assert list(restore_report.steps(gaps, COMMANDS)) == [
        {"missing": "node w9", "add it to the inventory": f"{PLAYBOOK}site"},
        {
            "missing": "the data of volume db on m1",
            "use the copy db.v2 on w2": f"{release} db --node w2 --copy v2",
            "restore a backup": restore.format("db"),
            "start empty": f"{release} db",
        },
        {
            "missing": "the data of volume files on w9, which is not in the cluster",
            "restore a backup": f"{restore.format('files')} -e volume_node=NODE -e volume_move=yes",
            "start empty": f"{release} files",
        },
        {
            "missing": f"image app:1@{IMAGE.digest}",
            "push it": "warren --context demo image push SOURCE --name app:1",
            "remove it": f"warren --context demo image rm {IMAGE.digest}",
        },
    ]


def test_a_volume_of_a_stack_can_be_restored_with_it() -> None:
    owned = replace(used("db", "m1"), provenance=Provenance(owner="shop"))
    gaps = restore_report.predict(a_state(nodes=[a_node("m1")], volumes=[owned]), {"m1": []})

    (step,) = restore_report.steps(gaps, COMMANDS)

    assert step["restore a backup of its stack"].endswith("-e stack=shop -e stack_archive=PATH")


@pytest.mark.parametrize("is_checkout", [False, True])
def test_every_command_exists(is_checkout: bool) -> None:
    backup = a_backup()
    assert backup.cluster is not None
    token = replace(an_access("ci"), token_hash="0" * 64, controls=("Website",))
    backup = replace(
        backup,
        cluster=replace(backup.cluster, ca_key=""),
        images={IMAGE.digest: replace(IMAGE, source_hashes=("1",))},
        secrets={"db": a_secret()},
        peerings={"west": a_peering(), "idle": a_peering("idle", paused=True)},
        accesses={"anna": an_access(), "ci": token},
    )
    gaps = replace(restore_report.predict(backup, {"m1": ["db.v2"]}), is_locked=True)

    steps = list(restore_report.steps(gaps, Commands(context="demo", is_checkout=is_checkout)))

    assert (gaps.secrets, gaps.peerings, len(steps)) == (("db",), ("west",), 9)
    assert restore_report.predict(backup, {}, user="anna").accesses == (token,)
    commands = [text for step in steps for key, text in step.items() if key != "missing"]
    for program, *words in map(shlex.split, commands):
        if program == "warren":
            build_parser().parse_args(words)
        elif is_checkout:
            assert (ROOT / words[0]).is_file()
        else:
            assert (ROOT / f"playbooks/{words[0].removeprefix('warren.core.')}.yml").is_file()


def test_the_cluster_is_asked_what_it_lacks(manager: InMemoryManager, endpoint: str) -> None:
    backup = a_backup()
    manager.state = replace(
        manager.state, volumes={"files": backup.volumes["files"]}, images=backup.images
    )

    with connect(endpoints=[endpoint]) as client:
        gaps = restore_report.observe(client, backup)

    assert [line for line in restore_report.lines(gaps, COMMANDS) if line[0] != " "] == [
        "Missing: node w9",
        "Missing: the data of volume files on w9, which is not in the cluster",
        f"Missing: image app:1@{IMAGE.digest}",
    ]
