"""Tests the nodes' copies of pushed images: failed holders, full disks, pruning and access."""

import random
import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model import manifest
from warren.model.image_trees import ImageTree

from tests.contract.support.image_blobs import Blobs, program
from tests.harness.shared import HOSTS, on_host, warren
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import run_in_task

NAME = "stored"
TIMEOUT = timedelta(minutes=2)
CONTENT = "/var/lib/containerd/io.containerd.content.v1.content"
SHRINK = f"""
set -e
mkdir /run/small
mount -t tmpfs -o size=$(($(du -sm {CONTENT} | cut -f1) + 16))m tmpfs /run/small
cp -a {CONTENT}/. /run/small
mount --bind /run/small {CONTENT}
umount /run/small
rmdir /run/small
"""


@dataclass(frozen=True)
class Pushed:
    """A pushed image, the nodes that hold it, and the others."""

    tree: ImageTree
    holders: tuple[str, ...]
    others: tuple[str, ...]

    @property
    def layer(self) -> str:
        """The path of the image's own layer on a node."""
        return f"{CONTENT}/blobs/sha256/{self.tree.children[0].blobs[-1].digest[7:]}"


Push = Callable[..., Pushed]


def write_image(path: Path, seed: str, megabytes: int) -> ImageTree:
    """Writes an image for two architectures, with a layer that no node has seen."""
    blobs, data = Blobs(), random.Random(seed).randbytes(megabytes * 2**20)
    layers = {"bin/busybox": program("busybox")}, {"seed": seed.encode(), "data": data}
    amd64 = blobs.manifest(*layers, config={"Cmd": ["busybox", "sleep", "3600"]})
    tree = blobs.index(amd64=amd64, arm64=blobs.manifest(layers[0], architecture="arm64"))
    blobs.write_archive(path, tree)
    return tree


@pytest.fixture
def push(client: Client, tmp_path: Path) -> Iterator[Push]:
    def call(megabytes: int = 1) -> Pushed:
        tree = write_image(tmp_path / "image.tar", str(tmp_path), megabytes)
        done = warren("image", "push", str(tmp_path / "image.tar"), "--name", f"{NAME}:1")
        assert done.returncode == 0, done.stderr
        holders = holders_of(client)
        return Pushed(tree, holders, tuple(host for host in HOSTS if host not in holders))

    yield call
    remove_service(client)
    client.delete_pushed_image(f"{NAME}:1")


def holders_of(client: Client) -> tuple[str, ...]:
    view = client.find_pushed_image(f"{NAME}:1")
    return view.nodes if view is not None else ()


def apply(client: Client, node: str, **fields: object) -> None:
    service = {"name": NAME, "image": f"{NAME}:1", "stop_grace_period": "1s", **fields}
    placement = {"constraints": [f"node.name == {node}"]}
    client.apply_service(*manifest.parse_service({**service, "placement": placement}))


def deploy(client: Client, node: str, **fields: object) -> None:
    apply(client, node, **fields)
    wait_service(client, NAME, timeout=TIMEOUT)


def remove_service(client: Client) -> None:
    client.delete_service(NAME)
    wait_service_gone(client, NAME, timeout=TIMEOUT)


def has(node: str, path: str) -> bool:
    return on_host(node, f"ls {path} 2>/dev/null || true") != ""


@contextmanager
def worker_stopped(client: Client, node: str) -> Iterator[None]:
    on_host(node, "systemctl stop warren-worker")
    try:
        yield
    finally:
        on_host(node, "systemctl start warren-worker")
        wait_until(lambda: not next(iter(client.list_images([node]))).trouble, seconds=60)


def test_nodes_that_have_never_seen_an_image_run_it(
    client: Client, push: Push, tmp_path: Path
) -> None:
    pushed = push(20)
    assert not any(has(node, pushed.layer) for node in pushed.others)

    for node, pull in (("w1", "never"), ("w2", "always"), (pushed.others[0], "missing")):
        deploy(client, node, pull=pull)

        assert run_in_task(client, NAME, "busybox cat /seed") == str(tmp_path)
        assert has(node, pushed.layer)


def test_a_task_says_why_no_holder_can_send_and_starts_when_one_can(
    client: Client, push: Push
) -> None:
    pushed = push()
    corrupt, stopped = pushed.holders
    on_host(corrupt, f"printf broken | dd of={pushed.layer} conv=notrunc")
    expected = (
        f"cannot get pushed image {NAME}:1: "
        f"holder {corrupt} (sent corrupt data|does not have it), "
        f"holder {stopped} refused the connection"
    )

    def tasks() -> str:
        return warren("service", "ps", NAME, "--output", "json").stdout

    with worker_stopped(client, stopped):
        apply(client, pushed.others[0])
        # In the first attempt, the holder may notice the corruption and close the connection.
        wait_until(lambda: re.search(expected, tasks()), seconds=30)

    wait_until(lambda: client.get_service(NAME).status.converged, seconds=60)
    assert pushed.layer[-64:] in on_host(pushed.others[0], f"sha256sum < {pushed.layer}")
    repaired = f"sha256sum < {pushed.layer} || true"
    wait_until(lambda: pushed.layer[-64:] in on_host(corrupt, repaired), seconds=90)


def test_a_lost_holder_is_replaced(client: Client, push: Push) -> None:
    pushed = push()
    lost = max(pushed.holders)

    with worker_stopped(client, lost):
        # A drain ends the five minutes for which a holder that is down still counts.
        assert warren("node", "update", lost, "--availability", "drain").returncode == 0
        try:
            wait_until(lambda: set(holders_of(client)) & set(pushed.others), seconds=60)
        finally:
            warren("node", "update", lost, "--availability", "active")

    (new,) = set(holders_of(client)) & set(pushed.others)
    held = pushed.tree.blob.digest
    wait_until(lambda: held in on_host(new, "ctr -n warren images list --quiet"), seconds=30)


def test_a_copy_that_was_deleted_is_fetched_again(push: Push) -> None:
    pushed = push()
    node = pushed.holders[0]
    on_host(node, f"ctr -n warren images delete --sync {pushed.tree.blob.digest}")
    assert not has(node, pushed.layer)

    on_host(node, "systemctl restart warren-worker")

    wait_until(lambda: has(node, pushed.layer), seconds=60)


def test_a_held_copy_survives_the_removal_of_the_unpacked_image(client: Client, push: Push) -> None:
    pushed = push()
    node, digest = pushed.holders[0], pushed.tree.blob.digest
    deploy(client, node)
    remove_service(client)

    names = f"$(ctr -n k8s.io images list --quiet target.digest=={digest})"
    on_host(node, f"ctr -n k8s.io images delete --sync {names} && systemctl restart containerd")
    wait_until(lambda: warren("node", "prune", node).returncode == 0, seconds=60)

    assert has(node, pushed.layer)
    assert re.search(f"{digest[7:19]} .* the cluster's copy", warren("node", "images", node).stdout)
    client.delete_pushed_image(f"{NAME}:1")
    wait_until(lambda: not has(node, pushed.layer), seconds=30)


def test_full_disks_refuse_a_push_and_keep_nothing(client: Client, tmp_path: Path) -> None:
    write_image(tmp_path / "image.tar", "full", 24)

    with ExitStack() as stack:
        for node in HOSTS:
            on_host(node, SHRINK)
            stack.callback(on_host, node, f"umount {CONTENT}")
        before = [on_host(node, f"find {CONTENT} -type f") for node in HOSTS]
        done = warren("image", "push", str(tmp_path / "image.tar"), "--name", f"{NAME}:1")
        after = [on_host(node, f"find {CONTENT} -type f") for node in HOSTS]

    print(done.stderr)
    (line,) = done.stderr.splitlines()
    assert re.search(r"node \w+: not enough disk space: the image needs 2\d.* MiB is free", line)
    assert (done.returncode, holders_of(client), after) == (1, (), before)


def test_only_the_workers_of_other_nodes_can_read(client: Client, push: Push) -> None:
    pushed = push()
    holder, reader = pushed.holders[0], pushed.others[0]
    address = client.get_node(holder).node.mesh.address
    deploy(client, reader)
    url = f"https://{address}:7449/v2/any/manifests/{pushed.tree.blob.digest}"
    script = (
        "import ssl, sys, urllib.request as r; c = ssl._create_unverified_context(); "
        "sys.argv[1:] and c.load_cert_chain(*sys.argv[1:]); "
        f"print(r.urlopen('{url}', context=c, timeout=5).status)"
    )
    get = f'/opt/warren/venv/bin/python -c "{script}"'
    identity = "/var/lib/warren/pki/node.crt /var/lib/warren/pki/node.key"
    task = run_in_task(client, NAME, "busybox readlink /proc/1/ns/net")
    pid = f"$(lsns --noheadings --output NS,PID | awk '$1 == {task[5:-1]} {{print $2}}')"
    in_task = f"nsenter --net --target {pid}"

    assert on_host(reader, f"{get} {identity}") == "200\n"
    assert on_host(reader, f"{in_task} true && ({get} 2>/dev/null || echo refused)") == "refused\n"
    assert on_host(reader, f"{in_task} {get} {identity} 2>/dev/null || echo refused") == "refused\n"
    assert on_host(holder, "ss -Hltn 'sport = 7449'").split()[3::5] == [f"{address}:7449"]
