"""Runs the example of docs/images/building-images.md with buildah."""

import re
from pathlib import Path

import pytest
from warren.client.client import Client

from tests.harness import documented
from tests.harness.web import get
from tests.hosts.support.compose_applications import Application
from tests.unit.images.image_kit import add_busybox, use_builder, write_files

PAGE = "images/building-images.md"


def test_an_application_is_built_only_when_its_sources_change(
    client: Client, addresses: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (dockerfile,) = re.findall(
        "```dockerfile\n(.*?)```", (documented.DOCS / PAGE).read_text(), re.DOTALL
    )
    # Without these settings, the rollout would spend most of the test's time on waiting.
    quick = "    x-warren: {drain_delay: 0s, update: {monitor: 0s}}\n"
    files = {"Dockerfile": dockerfile, "compose.yaml": documented.blocks_in(PAGE)[0] + quick}
    directory = write_files(tmp_path / "site", files | {"index.html": "Hello"})
    add_busybox(directory)
    use_builder(monkeypatch, tmp_path / "builder")

    def compose(*words: str) -> str:
        file = str(directory / "compose.yaml")
        return Application(name="greeting", client=client).run("-f", file, *words)

    try:
        compose("up")
        assert get(addresses["w1"], 18090) == "Hello"
        assert "site-web: unchanged, revision 1" in compose("up")

        write_files(directory, {"index.html": "Hello again"})
        plan = compose("up", "--dry-run")
        assert "nothing was built" in plan
        assert "service site-web: revision 1 -> 2" in plan

        output = compose("up")
        assert "site-web: changed, revision 2" in output
        assert re.search(r"built for linux/\w+, [\d.]+ ?KiB sent", output), output
        assert get(addresses["w2"], 18090) == "Hello again"
    finally:
        compose("down")
        for view in client.list_pushed_images():
            if view.image.source_hashes and not view.used_by:
                client.delete_pushed_image(view.image.digest)
