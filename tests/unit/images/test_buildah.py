"""Runs the contract of builders with buildah."""

import subprocess
from pathlib import Path

import pytest
from warren.images import tools
from warren.images.sources import open_image

from tests.unit.images import builder_contract
from tests.unit.images.image_kit import use_builder, write_files


@pytest.fixture
def tool(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> tools.Tool:
    use_builder(monkeypatch, tmp_path / "builder")
    return next(tools.usable_tools())


class TestBuildah(builder_contract.FullBuilderContract):
    def test_a_manifest_list_stays_whole(self, tool: tools.Tool, tmp_path: Path) -> None:
        directory = write_files(tmp_path / "app", {"Dockerfile": "FROM scratch\nCOPY . /\n"})
        archive = tmp_path / "both.tar"
        for arguments in (
            ("build", "--platform=linux/amd64,linux/arm64", "--manifest=both:1", str(directory)),
            ("manifest", "push", "--all", "both:1", f"oci-archive:{archive}"),
        ):
            subprocess.run([tool.program, *arguments], check=True, capture_output=True)

        with open_image("both:1") as by_name, open_image(str(archive)) as by_path:
            assert by_name.architectures == by_path.architectures == ("amd64", "arm64")
            assert by_name.root == by_path.root

    @pytest.mark.parametrize("platforms", ["linux/amd64,linux/arm64", "linux/s390x,linux/ppc64le"])
    def test_a_manifest_list_keeps_its_health_check(self, tool, tmp_path, platforms):
        dockerfile = 'FROM scratch\nCOPY . /\nHEALTHCHECK CMD ["/check"]\n'
        directory = write_files(tmp_path / "app", {"Dockerfile": dockerfile})
        options = ("--format=docker", f"--platform={platforms}", "--manifest=both:1")
        assert tool.succeeds("build", *options, str(directory))

        with open_image("both:1") as image:
            blobs = [b"".join(image.read(each.digest)) for each in image.blobs]

        assert len(image.architectures) == sum(b'"Healthcheck"' in each for each in blobs) == 2
        assert image.settings.test == ("CMD", "/check")
