"""Tests when the runtime is asked again for its configuration."""

import itertools
from pathlib import Path

import pytest
from warren.drivers.runtime import run_cache


def counting(socket: Path) -> run_cache.RunCache[int]:
    numbers = itertools.count()

    async def ask() -> int:
        return next(numbers)

    return run_cache.RunCache(f"unix://{socket}", ask)


async def test_an_answer_lasts_as_long_as_the_socket(tmp_path: Path) -> None:
    socket, successor = tmp_path / "socket", tmp_path / "successor"
    socket.touch()
    successor.touch()
    cache = counting(socket)

    answers = [await cache.get(), await cache.get()]
    successor.replace(socket)
    answers += [await cache.get(), await cache.get()]
    socket.unlink()
    answers += [await cache.get(), await cache.get()]

    assert answers == [0, 0, 1, 1, 2, 3]


async def test_an_answer_expires(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(run_cache, "SAFETY_SECONDS", 0)
    cache = counting(tmp_path)

    assert [await cache.get(), await cache.get()] == [0, 1]
