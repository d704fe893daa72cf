"""Tests when and in which order images are pruned, and that starting tasks keep their images."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from warren.core.specs.placeholders import NodeFacts
from warren.model.errors import DriverError, ImageUnavailable
from warren.model.image_names import full_name
from warren.model.nodes import ImagePruning
from warren.model.services import PullPolicy
from warren.model.tasks import Task, TaskState
from warren.testing.fake_content import FakeContent
from warren.testing.fake_images import MIB, FakeImages
from warren.testing.fake_runtime import FakeRuntime
from warren.testing.fake_task_files import FakeTaskFiles
from warren.worker.tasks.image_calls import ImageRpcClient
from warren.worker.tasks.image_usage import ImageUsageStore
from warren.worker.tasks.images import ImagePuller
from warren.worker.tasks.pruner import DiskThresholds, Pruner
from warren.worker.tasks.task_files import TaskFileStore

from tests.contract.support.image_blobs import Blobs
from tests.unit.worker.executor_kit import settle
from tests.unit.worker.virtual_time import START, in_virtual_time, now
from tests.unit.worker.worker_kit import a_task


class Managers(ImageRpcClient):
    """Returns scripted responses from the managers, and records the reports sent to them."""

    def __init__(self) -> None:
        self.needed: dict[str, str] = {}
        """The reason why each image is needed, by the image name in the service spec."""
        self.away = False
        self.heard: list[ImagePruning] = []

    async def needs(self, names: Sequence[str]) -> Mapping[str, str] | None:
        await asyncio.sleep(0.01)
        needed = {full_name(name): who for name, who in self.needed.items()}
        return None if self.away else {n: needed[n] for n in names if n in needed}

    async def report(self, pruning: ImagePruning) -> bool:
        if not self.away:
            self.heard.append(pruning)
        return not self.away


class Node:
    """A node with a 1000 MiB image disk, on which each image takes 100 MiB."""

    def __init__(self, directory: Path, runtime: FakeRuntime | None = None) -> None:
        self.runtime = runtime or FakeRuntime(now=now)
        self.store = FakeImages(self.runtime)
        self.store.disk_size = 1000 * MIB
        self.content = FakeContent(self.runtime)
        self.managers = Managers()
        self.tasks: list[Task] | None = []
        self.directory = directory
        self.thresholds = DiskThresholds(begin=85, end=60)
        self.start_agent()

    def start_agent(self) -> None:
        files = TaskFileStore(FakeTaskFiles(), lambda: NodeFacts(id="n1", name="w1"))
        self.images = ImagePuller(self.runtime, files, self.store)
        self.pruner = Pruner(
            self.store,
            self.images,
            ImageUsageStore(self.directory / "assignment.db"),
            self.managers,
            thresholds=self.thresholds,
            tasks=lambda: self.tasks,
            now=now,
            held=self.content.held,
        )

    async def pull(self, *names: str) -> None:
        """Pulls one image per minute, then waits until all are old enough to be pruned."""
        for name in names:
            await self.runtime.ensure_image(name, PullPolicy.MISSING, None)
            await self.pruner.check()
            await asyncio.sleep(60)
        await asyncio.sleep(60)

    @property
    def left(self) -> set[str]:
        return set(self.runtime.local_images)


def numbered(first: int, last: int) -> list[str]:
    return [f"web:{number}" for number in range(first, last + 1)]


@in_virtual_time
async def test_the_oldest_images_are_pruned_until_there_is_room(tmp_path: Path) -> None:
    node = Node(tmp_path)
    await node.pull(*numbered(1, 8))
    before = node.left

    await node.pull("web:9")

    assert before == {*numbered(1, 8)}
    assert node.left == {*numbered(4, 9)}
    assert [replace(said, at=START) for said in node.managers.heard[1:]] == [
        ImagePruning(at=START, removed=3, freed=300 * MIB, used_percent=60)
    ]
    assert (node.pruner.metrics.removed, node.pruner.metrics.freed) == (3, 300 * MIB)


@in_virtual_time
async def test_a_restart_of_the_agent_keeps_the_order(tmp_path: Path) -> None:
    node = Node(tmp_path)
    await node.pull(*reversed(numbered(1, 8)))

    node.start_agent()
    await node.pull("web:9")

    assert node.left == {*numbered(1, 5), "web:9"}


@in_virtual_time
async def test_nothing_is_pruned_without_a_manager_or_an_assignment(tmp_path: Path) -> None:
    node = Node(tmp_path)
    node.managers.away = True
    await node.pull(*numbered(1, 9))
    await node.pruner.check()
    node.managers.away, node.tasks = False, None
    await node.pruner.check()

    assert node.left == {*numbered(1, 9)}
    assert [said for said in node.managers.heard if said.removed or said.trouble] == []


@in_virtual_time
async def test_limits_of_zero_remove_nothing(tmp_path: Path) -> None:
    node = Node(tmp_path)
    node.thresholds = DiskThresholds(begin=0, end=0)
    node.start_agent()

    await node.pull(*numbered(1, 10))

    assert len(node.left) == 10


@in_virtual_time
async def test_an_imported_image_stays_on_a_disk_that_is_full(tmp_path: Path) -> None:
    node = Node(tmp_path)
    node.runtime.local_images |= {"warren.local/pause:1", "shop:1"}
    node.store.other_files = 790 * MIB

    await node.pull()
    for _ in range(5):
        await node.pruner.check()
        await asyncio.sleep(60)

    assert node.left == {"warren.local/pause:1", "shop:1"}
    (said,) = (said for said in node.managers.heard if said.trouble)
    assert said.trouble == (
        "the image disk is 99 % full and no image can be pruned: images use 200 MiB, the "
        "largest: docker.io/library/shop:1 (100 MiB, imported), warren.local/pause:1 (100 MiB, "
        "imported)"
    )
    assert node.pruner.metrics.stuck


@in_virtual_time
async def test_a_full_disk_is_reported_once_however_many_images_are_added(tmp_path: Path) -> None:
    node = Node(tmp_path)
    node.runtime.local_images.add("shop:1")
    node.store.other_files = 850 * MIB
    await node.pull()
    await node.pruner.check()

    await node.pull("web:1", "web:2")
    await node.pruner.check()
    await node.pruner.prune(dry_run=False)

    said = [(bool(said.trouble), said.removed) for said in node.managers.heard]
    assert said == [(True, 0), (True, 2)]


@in_virtual_time
async def test_recovery_from_a_full_disk_is_reported(tmp_path: Path) -> None:
    node = Node(tmp_path)
    node.runtime.local_images.add("shop:1")
    node.store.other_files = 890 * MIB
    await node.pull()
    await node.pruner.check()

    node.store.other_files = 0
    await node.pruner.check()
    await node.pruner.check()

    assert [bool(said.trouble) for said in node.managers.heard] == [True, False]


@in_virtual_time
async def test_an_undelivered_report_is_sent_later(tmp_path: Path) -> None:
    node = Node(tmp_path)
    await node.pull("web:1")

    class Leaving(Managers):
        async def report(self, pruning: ImagePruning) -> bool:
            return False

    node.managers = Leaving()
    node.start_agent()
    await node.pruner.prune(dry_run=False)
    node.pruner._calls = heard = Managers()
    await node.pruner.check()

    assert [said.removed for said in heard.heard] == [1]


@in_virtual_time
async def test_a_rollback_needs_no_registry_after_a_prune(tmp_path: Path) -> None:
    node = Node(tmp_path)
    await node.pull("web:1", "web:2", "job:1", "old:1")
    node.managers.needed = {"web:1": "revision 1 of web", "web:2": "web", "job:1": "service job"}

    gone = await node.pruner.prune(dry_run=False)
    node.runtime.registry = set()

    assert [image.names for image in gone.images] == [("docker.io/library/old:1",)]
    for name in ("web:1", "job:1"):
        assert await node.runtime.ensure_image(name, PullPolicy.MISSING, None)


@in_virtual_time
async def test_a_dry_run_lists_the_images_and_removes_nothing(tmp_path: Path) -> None:
    node = Node(tmp_path)
    await node.pull("web:1", "web:2")
    node.tasks = [a_task(image="web:2")]

    would = await node.pruner.prune(dry_run=True)

    assert node.left == {"web:1", "web:2"}
    assert [image.names for image in would.images] == [("docker.io/library/web:1",)]
    assert would.freed == 0


@in_virtual_time
async def test_a_listing_says_why_each_image_stays(tmp_path: Path) -> None:
    node = Node(tmp_path)
    await node.pull("web:1", "web:2", "web:3")
    node.tasks = [a_task(image="web:2")]
    node.managers.needed = {"web:1": "revision 1 of web"}

    listed = await node.pruner.list()

    assert {image.names[0][-5:]: image.kept_for for image in listed.images} == {
        "web:1": "revision 1 of web",
        "web:2": "web.1",
        "web:3": "",
    }
    assert (listed.disk_total, listed.disk_available) == (1000 * MIB, 700 * MIB)


@in_virtual_time
async def test_two_names_of_one_image_are_pruned_or_kept_together(tmp_path: Path) -> None:
    node = Node(tmp_path)
    node.store.other_names = {"web:stable": "web:1"}
    await node.pull("web:1", "web:stable")
    node.managers.needed = {"web:stable": "service web"}
    await node.pruner.prune(dry_run=False)
    kept = node.left

    node.managers.needed = {}
    await node.pruner.prune(dry_run=False)

    assert (kept, node.left) == ({"web:1", "web:stable"}, set())


@in_virtual_time
async def test_a_task_that_is_assigned_during_the_manager_query_keeps_its_image(
    tmp_path: Path,
) -> None:
    node = Node(tmp_path)
    await node.pull("web:1")

    pruning = asyncio.create_task(node.pruner.prune(dry_run=False))
    await settle()
    node.tasks = [a_task(image="web:1")]
    await pruning

    assert node.left == {"web:1"}


@in_virtual_time
async def test_a_task_pulls_an_image_again_that_is_being_removed(
    tmp_path: Path,
) -> None:
    """Otherwise the image could be removed between the check and the container's creation."""
    node = Node(tmp_path)
    await node.pull("web:1")
    node.store.hold_removal = asyncio.Event()
    pruning = asyncio.create_task(node.pruner.prune(dry_run=False))
    await asyncio.sleep(1)
    task = a_task(image="web:1")
    node.tasks = [task]

    ensuring = asyncio.create_task(node.images.ensure(task.template, lambda _: None))
    await asyncio.sleep(1)
    waits = not ensuring.done()
    node.store.hold_removal.set()
    await asyncio.gather(ensuring, pruning)

    assert waits
    assert node.left == {"web:1"}
    assert node.runtime.pulls == ["web:1", "web:1"]


@in_virtual_time
async def test_a_removal_completes_even_if_its_caller_is_canceled(tmp_path: Path) -> None:
    node = Node(tmp_path)
    await node.pull("web:1")
    node.store.hold_removal = asyncio.Event()
    pruning = asyncio.create_task(node.pruner.prune(dry_run=False))
    await asyncio.sleep(1)

    pruning.cancel()
    await asyncio.wait([pruning])
    node.store.hold_removal.set()
    await settle()

    assert node.left == set()


@in_virtual_time
async def test_a_failed_removal_does_not_block_other_images(tmp_path: Path) -> None:
    class Stubborn(FakeImages):
        async def remove(self, image_id: str) -> None:
            if "web:1" in self._names()[image_id]:
                raise DriverError("device or resource busy")
            await super().remove(image_id)

    node = Node(tmp_path)
    node.store = Stubborn(node.runtime)
    node.start_agent()
    await node.pull("web:1", "web:2")

    await node.pruner.prune(dry_run=False)

    assert node.left == {"web:1"}


@in_virtual_time
async def test_finished_tasks_do_not_protect_their_images(tmp_path: Path) -> None:
    node = Node(tmp_path)
    await node.pull("web:1")
    task = a_task(image="web:1")
    node.tasks = [replace(task, status=replace(task.status, state=TaskState.STOPPED))]

    await node.pruner.prune(dry_run=False)

    assert node.left == set()


@in_virtual_time
async def test_an_image_that_is_being_pulled_is_not_pruned(tmp_path: Path) -> None:
    class Slow(FakeRuntime):
        async def ensure_image(self, image: str, *args: object) -> str:
            self.local_images.add(image)  # Runtimes list an image before it is unpacked.
            self.pulls.append(image)
            await asyncio.sleep(600)
            if image not in self.local_images:
                raise ImageUnavailable("the image was removed")
            return "sha256:1"

    node = Node(tmp_path, Slow(now=now))
    ensuring = asyncio.create_task(node.images.ensure(a_task(image="web:1").template, print))
    await settle()
    await node.pruner.check()
    await asyncio.sleep(300)

    await node.pruner.prune(dry_run=False)

    assert await ensuring == "sha256:1"


@in_virtual_time
async def test_a_pushed_image_is_pruned_but_the_copy_for_the_cluster_stays(tmp_path: Path) -> None:
    node, blobs = Node(tmp_path), Blobs()
    tree = blobs.manifest({"app": b"1"})
    await blobs.stage(node.content, tree)
    await node.content.hold(tree)
    await node.content.install(f"shop:1@{tree.blob.digest}", tree)
    await node.pruner.check()
    await asyncio.sleep(120)

    pruned = await node.pruner.prune(dry_run=False)

    listed = [(each.id, each.kept_for) for each in (await node.pruner.list()).images]
    assert (len(pruned.images), node.left) == (1, set())
    assert listed == [(tree.blob.digest, "the cluster's copy of a pushed image")]
