"""Helpers for tests that build images with a real builder, in a storage of their own."""

import io
import json
import shutil
import tarfile
from collections.abc import Mapping
from pathlib import Path

import pytest
from warren.images.contents import LocalImage


def builder_environment(directory: Path, builder: str = "buildah") -> dict[str, str]:
    """Returns the variables that keep a builder away from this machine's images and engine."""
    directory.mkdir(parents=True, exist_ok=True)
    storage = f'driver = "vfs"\ngraphroot = "{directory}/images"\n'
    (directory / "storage.conf").write_text(f'[storage]\n{storage}runroot = "{directory}/run"\n')
    engine = f'tmp_dir = "{directory}/tmp"\nevents_logger = "none"\nlock_type = "file"\n'
    (directory / "containers.conf").write_text(f"[engine]\n{engine}")
    return {
        "WARREN_BUILDER": builder,
        "BUILDAH_ISOLATION": "chroot",
        "CONTAINERS_STORAGE_CONF": str(directory / "storage.conf"),
        "CONTAINERS_CONF": str(directory / "containers.conf"),
        "DOCKER_HOST": f"unix://{directory}/no-engine.sock",
    }


def use_builder(patch: pytest.MonkeyPatch, directory: Path, builder: str = "buildah") -> None:
    for name, value in builder_environment(directory, builder).items():
        patch.setenv(name, value)


def write_files(directory: Path, files: Mapping[str, str]) -> Path:
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)
    return directory


def add_busybox(directory: Path) -> None:
    """Copies a static busybox, so that an image from `scratch` can run commands."""
    shutil.copy(str(shutil.which("busybox")), directory / "busybox")


def blob_of(image: LocalImage, digest: str) -> bytes:
    return b"".join(image.read(digest))


def layers_of(image: LocalImage) -> list[str]:
    return [blob.digest for blob in image.blobs if "tar" in blob.media_type]


def files_of(image: LocalImage) -> dict[str, bytes]:
    """Returns the regular files in the layers of an image."""
    found = {}
    for digest in layers_of(image):
        with tarfile.open(fileobj=io.BytesIO(blob_of(image, digest))) as layer:
            for member in layer:
                if member.isreg() and (file := layer.extractfile(member)):
                    found[member.name] = file.read()
    return found


def labels_of(image: LocalImage) -> dict[str, str]:
    (config,) = (
        blob
        for blob in image.blobs
        if blob.media_type.endswith(("config.v1+json", "image.v1+json"))
    )
    return dict(json.loads(blob_of(image, config.digest))["config"]["Labels"])
