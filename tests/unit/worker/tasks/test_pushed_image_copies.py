"""Tests how nodes hold pushed images and fetch them from each other."""

import asyncio
import random
from collections.abc import AsyncGenerator
from dataclasses import replace
from pathlib import Path

import pytest
from warren.core.specs.placeholders import NodeFacts
from warren.drivers.runtime.image_platforms import host_architecture
from warren.model.assignments import Peer
from warren.model.errors import DriverError, ImageUnavailable, InvalidInput, Unavailable
from warren.model.image_trees import ImageTree
from warren.model.pushed_images import HoldAction, HoldOrder, ImageSource
from warren.model.services import PullPolicy, TaskTemplate
from warren.model.tasks import TaskState
from warren.testing.fake_content import FakeContent, FakePeers
from warren.testing.fake_task_files import FakeTaskFiles
from warren.worker.tasks.images import ImagePuller
from warren.worker.tasks.pushed_images import PushedImages
from warren.worker.tasks.task_files import TaskFileStore

from tests.contract.support.image_blobs import Blobs
from tests.unit.worker.executor_kit import SERVICES, an_agent, settle
from tests.unit.worker.virtual_time import in_virtual_time
from tests.unit.worker.worker_kit import MESH, a_task, an_assignment, running

BLOBS = Blobs()
OWN = BLOBS.manifest({"base": b"1"}, {"app": b"1"}, architecture=host_architecture())
NEXT = BLOBS.manifest({"base": b"1"}, {"app": b"2"}, architecture=host_architecture())
FOREIGN = BLOBS.manifest({"app": b"foreign"}, architecture="s390x")
INDEX = BLOBS.index(s390x=FOREIGN, **{host_architecture(): OWN})
NAMES = ("w1", "w2", "w3")


class Node:
    """A node with its fake drivers."""

    def __init__(self, name: str, network: dict[str, FakePeers]) -> None:
        self.name = name
        self.content = FakeContent()
        self.peers = FakePeers(self.content, address_of(name), network)
        self.pushed = PushedImages(self.content, self.peers)
        files = TaskFileStore(FakeTaskFiles(), lambda: NodeFacts(id=name, name=name))
        self.puller = ImagePuller(self.content.runtime, files, pushed=self.pushed)
        self.assign()

    @property
    def is_serving(self) -> bool:
        return address_of(self.name) in self.peers.network

    def assign(self, *images: ImageSource) -> None:
        peers = tuple(
            Peer(node_id=n, name=n, public_key="", endpoint="", address=address_of(n), subnet="")
            for n in NAMES
            if n != self.name
        )
        mesh = replace(MESH, address=address_of(self.name))
        self.pushed.assign(replace(an_assignment(), peers=peers, mesh=mesh, images=images))

    async def order(self, action: HoldAction, tree: ImageTree, *holders: str) -> tuple[str, ...]:
        order = HoldOrder(action=action, image=source(tree, *holders), blobs=tree.blobs)
        return await self.pushed.perform(order)

    async def hold(self, tree: ImageTree) -> None:
        await BLOBS.stage(self.content, tree)
        await self.order(HoldAction.HOLD, tree)

    async def start(self, tree: ImageTree, *holders: str, pull: str = "missing") -> None:
        """Gets the image as a task does."""
        self.assign(source(tree, *holders))
        template = TaskTemplate(image=name_of(tree), pushed=True, pull=PullPolicy(pull))
        await self.puller.ensure(template, print)

    def fetched(self) -> list[str]:
        return sorted(digest for _, digest in self.peers.fetched)


def three_nodes() -> tuple[Node, ...]:
    network: dict[str, FakePeers] = {}
    return tuple(Node(name, network) for name in NAMES)


def address_of(name: str) -> str:
    return f"10.86.0.{name[1:]}"


def source(tree: ImageTree, *holders: str) -> ImageSource:
    return ImageSource(digest=tree.blob.digest, holders=tuple(map(address_of, holders)))


def name_of(tree: ImageTree) -> str:
    return f"shop:1@{tree.blob.digest}"


def digests(*trees: ImageTree) -> list[str]:
    return sorted(tree.blob.digest for tree in trees)


@pytest.fixture(autouse=True)
def holders_in_order(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(random, "sample", lambda items, _: sorted(items))


async def test_a_second_node_copies_a_whole_index_that_is_only_staged() -> None:
    w1, w2, _ = three_nodes()
    await BLOBS.stage(w1.content, INDEX)
    await w1.order(HoldAction.STAGE, INDEX)

    await w2.order(HoldAction.HOLD, INDEX, "w1", "w2")

    assert w2.fetched() == digests(*INDEX.walk())
    assert await w1.order(HoldAction.LIST, INDEX) == ()
    assert await w2.order(HoldAction.LIST, INDEX) == (INDEX.blob.digest,)


async def test_only_the_blobs_that_a_node_lacks_are_missing_and_the_others_are_kept() -> None:
    w1, _, _ = three_nodes()
    await w1.hold(OWN)

    missing = await w1.order(HoldAction.MISSING, NEXT)
    await w1.order(HoldAction.RELEASE, OWN)

    config, base, app = NEXT.children
    assert (sorted(missing), list(w1.content.blobs)) == (digests(NEXT, config, app), digests(base))


async def test_a_dry_run_keeps_nothing() -> None:
    w1, _, _ = three_nodes()
    await w1.hold(OWN)

    await w1.pushed.perform(HoldOrder(action=HoldAction.MISSING, blobs=NEXT.blobs, dry_run=True))

    assert w1.content.staged == set()


async def test_a_full_disk_is_reported_before_a_layer_travels() -> None:
    w1, w2, _ = three_nodes()
    await w1.hold(OWN)
    w2.content.disk_size = OWN.blob.size + 100

    for action in (HoldAction.MISSING, HoldAction.HOLD):
        with pytest.raises(DriverError, match=r"^not enough disk space: the image needs "):
            await w2.order(action, OWN, "w1")

    assert w2.fetched() == digests(OWN)


@pytest.mark.parametrize("pull", ["missing", "always", "never"])
async def test_a_task_fetches_its_own_build_once_and_asks_no_registry(pull: str) -> None:
    w1, _, w3 = three_nodes()
    await w1.hold(INDEX)

    await w3.start(INDEX, "w1", pull=pull)
    await w3.start(INDEX, pull=pull)

    assert w3.fetched() == digests(INDEX, *OWN.walk())
    assert (w3.content.runtime.local_images, w3.content.runtime.pulls) == ({name_of(INDEX)}, [])


async def test_a_new_version_fetches_only_its_new_layer() -> None:
    w1, _, w3 = three_nodes()
    for tree in (OWN, NEXT):
        await w1.hold(tree)
    await w3.start(OWN, "w1")
    w3.peers.fetched.clear()

    await w3.puller.fetch(name_of(NEXT), source(NEXT, "w1"), None)

    assert w3.fetched() == digests(NEXT, NEXT.children[0], NEXT.children[2])


async def test_a_holder_starts_from_its_own_copy_without_knowing_any_holder() -> None:
    w1, _, _ = three_nodes()
    await w1.hold(INDEX)

    await w1.start(INDEX)

    assert (w1.content.runtime.local_images, w1.fetched()) == ({name_of(INDEX)}, [])


@pytest.mark.parametrize("damaged", [OWN, OWN.children[1]], ids=["manifest", "layer"])
async def test_a_corrupt_holder_is_asked_only_once(damaged: ImageTree) -> None:
    w1, w2, w3 = three_nodes()
    for node in (w1, w2):
        await node.hold(OWN)
    w1.content.blobs[damaged.blob.digest] += b" "

    await w3.start(OWN, "w1", "w2")

    from_w1 = [digest for address, digest in w3.peers.fetched if address == address_of("w1")]
    assert (from_w1[-1], w3.content.runtime.local_images) == (damaged.blob.digest, {name_of(OWN)})


async def test_the_error_says_why_each_holder_failed() -> None:
    w1, _, w3 = three_nodes()
    await w1.hold(NEXT)

    with pytest.raises(ImageUnavailable) as raised:
        await w3.start(OWN, "w1", "w2")

    assert str(raised.value) == (
        "cannot get pushed image shop:1: "
        "holder w1 does not have it, holder w2 refused the connection"
    )
    assert w3.content.runtime.pulls == []


async def test_an_image_without_holders_is_not_pulled() -> None:
    w1, _, _ = three_nodes()

    with pytest.raises(ImageUnavailable, match="no complete copy, and no other node holds one"):
        await w1.start(OWN, pull="always")

    assert w1.content.runtime.pulls == []


@pytest.mark.parametrize("holder", ["w1", "w2"])
@in_virtual_time
async def test_a_push_ends_the_backoff_of_a_task_that_lacks_the_image(
    tmp_path: Path, holder: str
) -> None:
    nodes = {node.name: node for node in three_nodes()}
    w1, task = (
        nodes["w1"],
        replace(a_task(), template=TaskTemplate(image=name_of(OWN), pushed=True)),
    )
    async with an_agent(tmp_path, w1.content.runtime, [task], pushed_images=w1.pushed) as agent:
        await asyncio.sleep(70)
        before = agent.status(task)

        await nodes[holder].hold(OWN)
        w1.assign(source(OWN, holder))
        agent.executor.assign([task], SERVICES)
        await settle()

        assert (before.state, before.failures > 3) == (TaskState.RESTARTING, True)
        assert (agent.status(task).state, agent.status(task).failures) == (TaskState.RUNNING, 0)


async def test_a_busy_holder_does_not_fail_the_attempt(monkeypatch: pytest.MonkeyPatch) -> None:
    _, _, w3 = three_nodes()

    def busy(*_: object, **__: object) -> AsyncGenerator[bytes, None]:
        raise Unavailable("is busy")

    monkeypatch.setattr(w3.peers, "fetch", busy)

    with pytest.raises(Unavailable, match=r"w1 is busy$"):
        await w3.start(OWN, "w1")


async def test_an_index_without_a_build_for_the_node_says_so() -> None:
    w1, _, _ = three_nodes()
    await w1.hold(index := BLOBS.index(s390x=FOREIGN))

    with pytest.raises(
        ImageUnavailable, match=f"shop:1: it has no build for {host_architecture()}"
    ):
        await w1.start(index)


@pytest.mark.parametrize(
    "data",
    [
        b"\xff",
        b"[]",
        b"{}",
        b'{"mediaType": "text/plain"}',
        b'{"manifests": [{"digest": "../x", "size": 1, "mediaType": ""}]}',
    ],
)
async def test_a_blob_that_is_no_image_is_not_held(data: bytes) -> None:
    w1, _, _ = three_nodes()

    with pytest.raises(InvalidInput, match="is not a valid image manifest or index"):
        await w1.hold(BLOBS.add(data))


@in_virtual_time
async def test_a_node_serves_only_while_it_has_blobs() -> None:
    w1, _, _ = three_nodes()
    serving = []

    async def look(seconds: float = 1) -> None:
        await asyncio.sleep(seconds)
        serving.append(w1.is_serving)

    async with running(w1.pushed.run()):
        await look()
        await w1.hold(OWN)
        await look()
        await w1.order(HoldAction.MISSING, NEXT)
        await w1.order(HoldAction.RELEASE, OWN)
        await look()
        w1.content.is_overdue = True
        await look(300)

    assert (serving, w1.content.blobs) == ([False, True, True, False], {})


@in_virtual_time
async def test_a_restarted_worker_keeps_and_serves_a_copy_that_no_assignment_lists() -> None:
    w1, w2, _ = three_nodes()
    await BLOBS.stage(w1.content, OWN)
    await w1.content.hold(OWN)

    async with running(w1.pushed.run()):
        await asyncio.sleep(7200)
        await w2.start(OWN, "w1")

    assert (w2.fetched(), w1.is_serving) == (digests(*OWN.walk()), False)


async def test_a_task_does_not_unstage_a_layer_that_a_push_shares_with_it() -> None:
    w1, w2, w3 = three_nodes()
    await w3.hold(OWN)
    await BLOBS.stage(w1.content, NEXT)
    await w1.order(HoldAction.STAGE, NEXT)

    await w1.start(OWN, "w3")
    await w2.order(HoldAction.HOLD, NEXT, "w1")

    assert sorted(w1.content.staged) == digests(*NEXT.walk())
