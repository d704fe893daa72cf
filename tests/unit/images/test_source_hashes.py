"""Tests which changes to the sources of a build change its hash."""

import os
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from warren.images import contexts
from warren.model.builds import BuildSecret, BuildSpec
from warren.model.errors import DriverError, InvalidInput

from tests.unit.images.image_kit import write_files

FILES = {"Dockerfile": "FROM scratch\nCOPY . /\n", "src/app.py": "1", "notes.txt": "1"}


def hash_of(context: Path | str, scratch: Path = Path(), **keys: Any) -> str:
    return contexts.locate(BuildSpec(context=str(context), **keys), "web.build", scratch).hash()


def test_another_checkout_has_the_same_hash(tmp_path: Path) -> None:
    one, other = write_files(tmp_path / "one", FILES), write_files(tmp_path / "other", FILES)
    os.utime(other / "notes.txt", (1, 1))
    (other / "notes.txt").chmod(0o666)
    (other / "src").chmod(0o2775)

    assert hash_of(one) == hash_of(other, network="host", no_cache=True, cache_from=("cache",))


CHANGES: dict[str, Callable[[Path], object]] = {
    "content": lambda app: (app / "src/app.py").write_text("2"),
    "mode": lambda app: (app / "src/app.py").chmod(0o755),
    "name": lambda app: (app / "src/app.py").rename(app / "src/main.py"),
    "empty directory": lambda app: (app / "uploads").mkdir(),
    "dangling link": lambda app: (app / "link").symlink_to("/absent"),
    "named pipe": lambda app: os.mkfifo(app / "pipe"),
    "name that is not UTF-8": lambda app: (app / os.fsdecode(b"\xff")).touch(),
}


@pytest.mark.parametrize("change", CHANGES)
def test_a_change_to_the_files_changes_the_hash(tmp_path: Path, change: str) -> None:
    before = hash_of(write_files(tmp_path, FILES))

    CHANGES[change](tmp_path)

    assert hash_of(tmp_path) != before


def test_each_option_that_affects_the_image_changes_the_hash(tmp_path: Path) -> None:
    write_files(tmp_path, FILES)
    options: list[dict[str, Any]] = [
        {},
        {"args": {"A": "1"}},
        {"labels": {"A": "1"}},
        {"target": "test"},
        {"dockerfile_inline": "FROM scratch\nCOPY . /app\n"},
        {"secrets": (BuildSecret(id="key", env="KEY"),)},
        {"additional_contexts": {"more": str(tmp_path)}},
        {"additional_contexts": {"more": str(tmp_path / "src")}},
        {"additional_contexts": {"more": "docker-image://base:1"}},
    ]

    assert len({hash_of(tmp_path, **each) for each in options}) == len(options)


@pytest.mark.parametrize(
    ("instructions", "reads_notes"),
    [
        ("COPY src /app", False),
        ('copy --chown=1:1 ["./src/", "/app"]', False),
        ("COPY src/*.py /app/\nCOPY --from=other notes.txt /", False),
        ("COPY src /\n# COPY notes.txt /", False),
        ("COPY src /\nRUN --mount=type=cache,target=/x make", False),
        ("RUN --mount=type=bind,source=src,target=/x make", False),
        ("COPY <<END /file\ntext\nEND\nCOPY src /", False),
        ("COPY src \\ \r\n  # a comment\r\n\r\n  notes.txt /", True),
        ("COPY src /\nADD *.txt /", True),
        ("COPY src /\nCOPY ../notes.txt /", True),
        ("COPY src /\nCOPY ./ /", True),
        ("COPY src /\nCOPY $FILE /", True),
        ("COPY src /\nCOPY link /", True),
        ("COPY src /\nRUN --mount=target=/x make", True),
        ("FROM node:onbuild\nCOPY src /", True),
        ("RUN make", True),
    ],
)
def test_only_the_files_that_the_dockerfile_reads_count(
    tmp_path: Path, instructions: str, reads_notes: bool
) -> None:
    write_files(tmp_path, FILES | {"Dockerfile": f"FROM base\n{instructions}\n"})
    (tmp_path / "link").symlink_to("notes.txt")

    first = hash_of(tmp_path)
    second = hash_of(write_files(tmp_path, {"notes.txt": "2"}))
    third = hash_of(write_files(tmp_path, {"src/app.py": "2"}))

    assert (first != second, second != third) == (reads_notes, True)


def test_stages_and_other_arguments_are_not_taken_for_images(tmp_path: Path) -> None:
    dockerfile = """
        ARG BASE=unused TAG="1"
        FROM --platform=$BUILDPLATFORM ${BASE}:$TAG AS Web
        FROM tools AS tools
        FROM web
        COPY --from=tools /a /a
        COPY --from=assets /b /b
    """
    spec = BuildSpec(
        context=str(tmp_path), dockerfile_inline=dockerfile, args={"BASE": "base", "PEER": "api"}
    )

    assert contexts.locate(spec, "", tmp_path).used_images == {"base:1", "tools", "assets"}


@pytest.mark.parametrize("winner", [".containerignore", "Dockerfile.dockerignore"])
def test_a_more_specific_ignore_file_replaces_dockerignore(tmp_path: Path, winner: str) -> None:
    first = hash_of(write_files(tmp_path, FILES | {".dockerignore": "src", winner: "*.txt\r\n"}))
    second = hash_of(write_files(tmp_path, {"notes.txt": "2"}))
    third = hash_of(write_files(tmp_path, {"src/app.py": "2"}))

    assert first == second != third


def test_a_git_context_has_the_hash_of_its_files(tmp_path: Path) -> None:
    repository = tmp_path / "repository"
    write_files(repository / "web", FILES)
    identity = ("-c", "user.name=a", "-c", "user.email=a@example.com")
    for words in (("init", "-b", "stable"), ("add", "."), (*identity, "commit", "-m", "Start")):
        subprocess.run(["git", *words], cwd=repository, check=True, capture_output=True)

    assert hash_of(f"file://{repository}#stable:web", tmp_path) == hash_of(repository / "web")
    with pytest.raises(DriverError, match=r"^web.build.context: cannot fetch .*absent$"):
        hash_of(f"file://{repository}#absent", tmp_path)
    with pytest.raises(InvalidInput, match="is outside the repository"):
        hash_of(f"file://{repository}#stable:..", tmp_path)


def test_missing_and_invalid_sources_are_named(tmp_path: Path) -> None:
    with pytest.raises(InvalidInput, match=r"^web.build.context: .*/absent is not a directory$"):
        hash_of(tmp_path / "absent")
    with pytest.raises(InvalidInput, match=r"^web.build: .* has no Dockerfile or Containerfile$"):
        hash_of(tmp_path)
    with pytest.raises(InvalidInput, match=r"\.dockerignore: 'a\[' is not a valid pattern$"):
        hash_of(write_files(tmp_path, FILES | {".dockerignore": "a["}))
