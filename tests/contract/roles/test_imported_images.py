"""Tests that bundle images imported by the module are found under the names that tasks use."""

import json
import os
import re
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_images
from warren.drivers.runtime.containerd import Containerd
from warren.model.image_names import full_name
from warren.model.services import PullPolicy

from tests.contract import ROOT
from tests.contract.support.private_containerd import PrivateContainerd

Import = Callable[..., dict[str, Any]]


def archived(directory: Path, name: str, version: str = "") -> None:
    """Writes an archive with one image of this name. Images of one version are identical."""
    program = shutil.which("catatonit")
    assert program is not None
    bundle_images.write_single_program(
        directory / f"{re.sub('[/:]', '-', name)}.tar",
        name=name,
        program=Path(program),
        arguments=[version or name],  # This makes each image distinct.
        architecture="amd64",
    )


@pytest.fixture
def run_import(containerd: PrivateContainerd, tmp_path: Path) -> Import:
    """Provides a function that runs the module on a directory of archives and returns the
    result.
    """

    def run(arguments: str = f"directory={tmp_path}") -> dict[str, Any]:
        options = ["-o", "-m", "warren.core.warren_images", "-a", arguments]
        done = subprocess.run(
            ["ansible", "localhost", *options],
            capture_output=True,
            text=True,
            check=False,
            cwd=ROOT,
            env={
                **os.environ,
                "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"),
                "ANSIBLE_NOCOLOR": "1",
                "CONTAINERD_ADDRESS": str(containerd.socket),
            },
        )
        assert done.returncode == 0, done.stdout + done.stderr
        answer: dict[str, Any] = json.loads(done.stdout.partition("=> ")[2])
        return answer

    return run


def images(containerd: PrivateContainerd, *words: str) -> list[str]:
    """Returns the output of a `ctr images` command."""
    ctr = ["ctr", "-a", str(containerd.socket), "-n", "k8s.io", "images"]
    done = subprocess.run([*ctr, *words], check=True, capture_output=True, text=True)
    return done.stdout.split()


async def test_tasks_find_imported_images_by_the_names_that_were_typed(
    real_runtime: Containerd, containerd: PrivateContainerd, run_import: Import, tmp_path: Path
) -> None:
    """Checks that an image imported by an earlier release gets its name and nothing is removed."""
    names = ["httpd:2.4", "nginx:1.27", "registry.example:5000/web:1", "team/web"]
    for name in names:
        archived(tmp_path, name)
    images(containerd, "import", str(tmp_path / "httpd-2.4.tar"))

    first, second = run_import(), run_import()

    assert first["imported"] == sorted(map(full_name, names))
    assert (second["changed"], second["imported"]) == (False, [])
    assert "httpd:2.4" in images(containerd, "ls", "-q")
    for name in names:
        assert await real_runtime.ensure_image(name, PullPolicy.NEVER, None)


async def test_the_sandbox_image_is_built_on_the_host_once_and_pinned(
    real_runtime: Containerd, containerd: PrivateContainerd, run_import: Import
) -> None:
    name = "warren.local/built:1"

    first, second = run_import(f"sandbox_image={name}"), run_import(f"sandbox_image={name}")

    assert (first["imported"], second["changed"]) == ([name], False)
    assert name in images(containerd, "ls", "-q", 'labels."io.cri-containerd.pinned"==pinned')
    assert await real_runtime.ensure_image(name, PullPolicy.NEVER, None)


def test_a_name_that_moves_is_not_the_source_of_another_tag(
    containerd: PrivateContainerd, run_import: Import, tmp_path: Path
) -> None:
    # These names are listed after the alias sha256:ID, which never moves.
    latest, previous = "warren.local/app:latest", "warren.local/app:previous"
    archived(tmp_path, latest, version="1")
    images(containerd, "import", str(next(tmp_path.glob("*.tar"))))
    archived(tmp_path, latest, version="2")
    archived(tmp_path, previous, version="1")

    first, second = run_import(), run_import()

    assert (first["imported"], second["imported"]) == ([latest, previous], [])


def test_an_image_that_was_pulled_before_is_pinned(
    containerd: PrivateContainerd, run_import: Import, tmp_path: Path
) -> None:
    name = "registry.example/app:1"
    archived(tmp_path, name)
    (archive,) = tmp_path.glob("*.tar")
    images(containerd, "import", str(archive))
    # A pull also names the image by its digest.
    digest = next(word for word in images(containerd, "ls", f"name=={name}") if "sha256:" in word)
    images(containerd, "tag", name, f"registry.example/app@{digest}")

    first, second = run_import(), run_import()

    assert (first["imported"], second["imported"]) == ([name], [])
    assert name in images(containerd, "ls", "-q", 'labels."io.cri-containerd.pinned"==pinned')
