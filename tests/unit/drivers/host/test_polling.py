"""Tests that polls share their ticks, and that a watch ends its wait only after a change."""

import asyncio
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest
from warren.drivers.host import polling
from warren.drivers.host.polling import FileWatch

from tests.unit.worker.virtual_time import in_virtual_time

TICK = 0.001
QUEUE_LENGTH = int(Path("/proc/sys/fs/inotify/max_queued_events").read_text())
CHANGES: dict[str, Callable[[Path], object]] = {
    "write": lambda root: (root / "directory/file").write_text("new"),
    "chmod": lambda root: (root / "directory/file").chmod(0o755),
    "add": lambda root: (root / "directory/other").touch(),
    "remove": lambda root: shutil.rmtree(root / "directory"),
    "create the parents": lambda root: (root / "empty/missing").mkdir(),
    "write the target of a link": lambda root: (root / "elsewhere/target").write_text("new"),
    "remove a link": lambda root: (root / "links/link").unlink(),
}


@pytest.fixture
def paths(tmp_path: Path) -> tuple[Path, ...]:
    for name in "directory", "empty", "elsewhere", "links":
        (tmp_path / name).mkdir()
    (tmp_path / "directory/file").touch()
    (tmp_path / "elsewhere/target").touch()
    (tmp_path / "links/link").symlink_to("../elsewhere/target")
    return tmp_path / "directory", tmp_path / "empty/missing/file", tmp_path / "links/link"


async def seconds_waited(watch: FileWatch) -> float:
    loop = asyncio.get_running_loop()
    began = loop.time()
    await watch.wait(2)
    return round(loop.time() - began)


@in_virtual_time
async def test_polls_that_start_at_different_times_share_their_ticks() -> None:
    async def ticks(start: float) -> list[float]:
        await asyncio.sleep(start)
        found = []
        for _ in range(2):
            await polling.wait_tick(5)
            found.append(round(asyncio.get_running_loop().time(), 6))
        return found

    assert await asyncio.gather(ticks(0), ticks(3.3), ticks(4.999)) == [[5, 10], [5, 10], [10, 15]]


@in_virtual_time
async def test_unchanged_files_are_only_read_as_a_safety_net(paths: tuple[Path, ...]) -> None:
    with FileWatch() as watch:
        watch.add(*paths)

        assert await seconds_waited(watch) == polling.SAFETY_SECONDS + 2


@in_virtual_time
async def test_a_path_that_cannot_be_watched_is_polled(paths, tmp_path: Path, caplog) -> None:
    with FileWatch() as watch:
        watch.add(tmp_path / ("x" * 300), *paths)

        assert await seconds_waited(watch) == 2
    assert "is polled instead of watched: File name too long" in caplog.text


@pytest.mark.parametrize("change", CHANGES)
async def test_a_change_before_the_wait_ends_it(paths, tmp_path: Path, change: str) -> None:
    with FileWatch() as watch:
        watch.add(*paths)
        CHANGES[change](tmp_path)

        await asyncio.wait_for(watch.wait(TICK), polling.SAFETY_SECONDS / 2)


async def test_changes_are_noticed_after_the_queue_has_overflowed(paths, tmp_path: Path) -> None:
    files = [tmp_path / "directory/file", tmp_path / "elsewhere/target"]
    with FileWatch() as watch:
        for count in QUEUE_LENGTH + 1, 1:
            watch.add(*paths)
            for number in range(count):
                files[number % 2].touch()  # The kernel would merge equal events.

            await asyncio.wait_for(watch.wait(TICK), polling.SAFETY_SECONDS / 2)
