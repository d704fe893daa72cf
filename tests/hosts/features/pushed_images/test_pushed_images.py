"""Runs the example of docs/images/pushing-images.md, and then a second push, the removal and a
prune.
"""

import json
import random
import shutil
from datetime import timedelta
from pathlib import Path

import pytest
import yaml

from tests.contract.support.image_blobs import Blobs
from tests.harness import documented
from tests.harness.shared import warren
from tests.hosts.support.volumes import remove_service

MEGABYTE = 1_000_000


def write_image(path, version):
    """Writes busybox with 3 MB of data, and a layer of 1 MB that differs in each version."""
    blobs, busybox = Blobs(), Path(shutil.which("busybox")).read_bytes()
    base = {"busybox": busybox, "base": random.Random(0).randbytes(3 * MEGABYTE)}
    own = {"version": b"%d" % version, "app": random.Random(version).randbytes(MEGABYTE)}
    command = ["/busybox", "sh", "-c", "trap exit TERM; /busybox sleep 9999 & wait"]
    blobs.write_archive(path, blobs.manifest(base, own, config={"Cmd": command}))


@pytest.fixture
def cleanup(client):
    yield
    remove_service(client, "pushed-shop")
    client.delete_pushed_image("shop:1.5")


@pytest.mark.usefixtures("cleanup")
def test_a_pushed_image_runs_everywhere_and_stays_while_it_is_needed(client, playbook, tmp_path):
    def version():
        return warren("exec", "-n", "pushed-shop", "--", "/busybox", "cat", "/version").stdout

    archive, path = tmp_path / "shop.tar", tmp_path / "push.yml"
    write_image(archive, 1)
    push, service = documented.tasks_in("images/pushing-images.md")
    service["warren.core.warren_service"] |= {"name": "pushed-shop", "update": {"monitor": "0s"}}
    play = {"hosts": "localhost", "gather_facts": False, "tasks": [push, service]}
    path.write_text(yaml.safe_dump([play]))

    done = playbook(str(path))

    assert done.returncode == 0, done.stdout
    first = client.find_pushed_image("shop:1.5")
    assert len(first.nodes) == 2
    assert set(client.get_service("pushed-shop").node_names) - set(first.nodes)
    assert version() == "1"

    write_image(archive, 2)
    second = json.loads(warren("image", "push", archive, "--name", "shop:1.5", "-o", "json").stdout)
    updated = warren("service", "update", "pushed-shop", "--image", "shop:1.5", "--replicas", "1")

    assert MEGABYTE < second["sent_bytes"] < 2 * MEGABYTE
    assert updated.returncode == 0, updated.stderr
    assert version() == "2"
    digests = [first.image.digest, second["digest"]]
    assert warren("image", "rm", digests[0], "shop:1.5").stderr.splitlines() == [
        f"warren: image {digests[0]} is needed by revision 1 of pushed-shop",
        "warren: image shop:1.5 is needed by service pushed-shop",
        "warren: nothing was removed",
    ]

    remove_service(client, "pushed-shop")
    assert warren("image", "rm", *digests).returncode == 0
    assert [client.find_pushed_image(each) for each in digests] == [None, None]


def test_a_prune_keeps_the_newest_image_and_the_one_that_a_rollback_needs(client, tmp_path):
    name, archive = "pruned-shop", tmp_path / "shop.tar"
    try:
        for version in range(11, 15):
            write_image(archive, version)
            assert warren("image", "push", archive, "--name", f"{name}:{version}").returncode == 0
        warren("service", "create", name, f"{name}:11", "--monitor", "0s")
        warren("service", "update", name, "--image", f"{name}:13")

        pruned = warren("image", "prune", name, "--keep", "1", "--older-than", "0s")
        rolled_back = warren("rollout", "rollback", name)

        assert pruned.stdout == f"{name}:12: removed\n", pruned.stderr
        assert client.find_pushed_image(f"{name}:12") is None
        assert rolled_back.returncode == 0, rolled_back.stderr
        assert warren("exec", "-n", name, "--", "/busybox", "cat", "/version").stdout == "11"
    finally:
        remove_service(client, name)
        client.prune_pushed_images([name], keep=0, older_than=timedelta())
