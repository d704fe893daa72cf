"""The behavior that Warren needs from every builder. A subclass provides the fixture `tool`.

`test_buildah.py` runs it with buildah, and `tests/hosts/builders` with Podman and Docker.
"""

import tempfile
from pathlib import Path
from typing import Any

import pytest
from warren.images import building, contents, contexts
from warren.images.sources import open_image
from warren.images.tools import Tool
from warren.model.builds import BuildSecret, BuildSpec
from warren.model.errors import DriverError, NotFound
from warren.model.services import Secret

from tests.unit.images.image_kit import add_busybox, files_of, labels_of, layers_of, write_files

IGNORED = """\ufeff# a comment
  *.log
/build/
**/cache
!**/cache/keep.txt
docs
!docs/*.md
docs/secret.md
te?p[0-9]
./a/../dotted
"""
FILES = (
    *("app.py", "x.log", "sub/y.log", "build/out", "sub/build/out", "cache/a", "sub/deep/cache/b"),
    *("docs/a.md", "docs/secret.md", "docs/a.txt", "docs/sub/b.md", "temp1", "tempx", "dotted"),
)


def build(
    tool: Tool,
    directory: Path,
    name: str = "contract:1",
    platform: str = "linux/amd64",
    **keys: Any,
) -> contents.LocalImage:
    scratch = Path(tempfile.mkdtemp(dir=directory.parent))
    sources = contexts.locate(BuildSpec(context=str(directory), **keys), "web.build", scratch)
    job = building.BuildJob(name=name, sources=sources, platform=platform)
    return building.build(tool, job, scratch, lambda _line: None)


class BuilderContract:
    """What every builder can do."""

    def test_the_hash_covers_exactly_the_files_that_are_not_ignored(
        self, tool: Tool, tmp_path: Path
    ) -> None:
        files = dict.fromkeys(FILES, "1") | {".dockerignore": IGNORED}
        directory = write_files(
            tmp_path / "app", files | {"Dockerfile": "FROM scratch\nCOPY . /\n"}
        )
        sources = contexts.locate(BuildSpec(context=str(directory)), "web.build", tmp_path)

        copied = files_of(build(tool, directory)).keys() & FILES

        hashed = set()
        for name in FILES:
            before = sources.hash()
            (directory / name).write_text("2")
            hashed |= {name} if sources.hash() != before else set()
        assert hashed == copied == {"app.py", "sub/y.log", "sub/build/out", "docs/a.md", "tempx"}

    def test_options_are_passed_on(self, tool: Tool, tmp_path: Path) -> None:
        dockerfile = "FROM scratch AS first\nARG FILE\nCOPY $FILE /file\nUSER 7\nVOLUME /data\n"
        dockerfile += "FROM first\nCOPY other /other\n"
        directory = write_files(tmp_path / "app", {"a=b": "one", "other": "", "x/Own": dockerfile})
        labels = {"text": "two words, $HOME"}

        image = build(
            tool, directory, dockerfile="x/Own", target="first", args={"FILE": "a=b"}, labels=labels
        )

        assert files_of(image) == {"file": b"one"}
        assert labels_of(image)["text"] == labels["text"]
        assert (image.architectures, image.user, image.volumes) == (("amd64",), "7", ("/data",))

    @pytest.mark.parametrize("directive", ["", "# escape=`\n"], ids=["plain", "escape"])
    def test_a_changed_argument_is_not_taken_from_the_cache(
        self, tool: Tool, tmp_path: Path, directive: str
    ) -> None:
        dockerfile = "ARG A={}\nARG B=$A\nFROM scratch\nCOPY a /\narg B\nLABEL b=$B\nUSER $B\n"
        dockerfile = directive + dockerfile
        directory = write_files(tmp_path / "app", {"a": ""})

        images = [
            build(tool, directory, dockerfile_inline=dockerfile.format(default), args=args)
            for default, args in ((1, {}), (2, {}), (2, {"B": "3"}), (2, {"A": "4"}), (1, {}))
        ]

        assert [(labels_of(e)["b"], e.user) for e in images] == [(n, n) for n in "12341"]

    def test_an_unchanged_layer_keeps_its_digest(self, tool: Tool, tmp_path: Path) -> None:
        files = {"a": "1", "b": "1", "Dockerfile": "FROM scratch\nCOPY a /\nCOPY b /\n"}
        directory = write_files(tmp_path / "app", files)

        first = build(tool, directory)
        with open_image("contract:1", builder=tool.name) as by_name:
            assert (by_name.name, by_name.root) == ("contract:1", first.root)
        write_files(directory, {"b": "2"})
        second = build(tool, directory)

        same = [old == new for old, new in zip(layers_of(first), layers_of(second), strict=True)]
        assert same == [True, False]
        with pytest.raises(NotFound), open_image("contract:absent", builder=tool.name):
            pass

    def test_an_image_is_the_base_of_the_next(self, tool: Tool, tmp_path: Path) -> None:
        directory = write_files(tmp_path / "app", {"a": "1", "b": "2"})

        build(tool, directory, "localhost/base:1", dockerfile_inline="FROM scratch\nCOPY a /\n")
        image = build(tool, directory, dockerfile_inline="FROM localhost/base:1\nCOPY b /\n")

        assert files_of(image) == {"a": b"1", "b": b"2"}

    def test_a_failed_build_is_one_line_and_the_end_of_the_output(
        self, tool: Tool, tmp_path: Path
    ) -> None:
        directory = write_files(tmp_path / "app", {"Dockerfile": "FROM scratch\nCOPY absent /\n"})

        with pytest.raises(DriverError) as failure:
            build(tool, directory)

        first, *output = str(failure.value).split("\n  ")
        assert first.startswith(
            f"web.build: {tool.name} failed to build contract:1 for linux/amd64"
        )
        assert "absent" in output[-1]


class FullBuilderContract(BuilderContract):
    """What every builder can do, except Docker without its buildx plugin."""

    def test_platforms_are_combined(self, tool: Tool, tmp_path: Path) -> None:
        directory = write_files(tmp_path / "app", {"a": "", "Dockerfile": "FROM scratch\nCOPY a /"})

        image = contents.combine(
            [build(tool, directory, platform=f"linux/{each}") for each in ("amd64", "arm64")]
        )

        assert image.root.media_type == contents.OCI_INDEX
        assert image.architectures == ("amd64", "arm64")

    def test_secrets_contexts_and_containerignore_reach_the_build(
        self, tool: Tool, tmp_path: Path
    ) -> None:
        mounts = "--mount=type=secret,id=a --mount=type=secret,id=b"
        dockerfile = f"""FROM scratch
            COPY . /
            COPY --from=more file /more
            COPY --from=image file /image
            SHELL ["/busybox", "sh", "-c"]
            RUN {mounts} /busybox cat /run/secrets/a /run/secrets/b > /seen
        """
        files = {"Containerfile": dockerfile, "private": "", ".containerignore": "private"}
        directory = write_files(tmp_path / "app", files)
        more = write_files(tmp_path / "more", {"file": "more", "key": "one "})
        add_busybox(directory)
        build(tool, more, "localhost/other:1", dockerfile_inline="FROM scratch\nCOPY file /\n")

        image = build(
            tool,
            directory,
            additional_contexts={"more": str(more), "image": "docker-image://localhost/other:1"},
            secrets=(
                BuildSecret(id="a", src=f"{more}/key"),
                BuildSecret(id="b", value=Secret("two")),
            ),
            network="host",
            extra_hosts={"db": "127.0.0.1"},
            ulimits={"nofile": "512:1024"},
        )

        found = files_of(image)
        assert (found["seen"], found["more"], found["image"]) == (b"one two", b"more", b"more")
        assert "private" not in found
