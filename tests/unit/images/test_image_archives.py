"""Tests reading images from OCI layouts and from the archives of `docker save`."""

import bz2
import gzip
import hashlib
import io
import json
import lzma
import tarfile
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import pytest
from warren.images.contents import OCI_INDEX, OCI_MANIFEST, LocalImage
from warren.images.sources import open_image
from warren.model.errors import InvalidInput, NotFound

from tests.unit.images.image_kit import blob_of, layers_of

LAYER = b"layer" * 300
Files = dict[str, bytes]


def digest(data: bytes) -> str:
    return "sha256:" + hashlib.sha256(data).hexdigest()


def config(architecture: str = "amd64", system: str = "linux", layers: int = 1) -> bytes:
    settings = {"User": "7", "Volumes": {"/data": {}}}
    rootfs = {"diff_ids": [digest(LAYER)] * layers}
    return json.dumps(
        {"os": system, "architecture": architecture, "config": settings, "rootfs": rootfs}
    ).encode()


def add_blob(files: Files, media_type: str, content: Any) -> dict[str, Any]:
    data = content if isinstance(content, bytes) else json.dumps(content).encode()
    files[f"blobs/{digest(data).replace(':', '/')}"] = data
    return {"mediaType": media_type, "digest": digest(data), "size": len(data)}


def add_image(files: Files, architecture: str = "amd64", system: str = "linux") -> dict[str, Any]:
    manifest = {
        "config": add_blob(files, "config", config(architecture, system)),
        "layers": [add_blob(files, "tar", LAYER)],
    }
    return add_blob(files, OCI_MANIFEST, manifest)


def layout(files: Files, named: Mapping[str, dict[str, Any]]) -> Files:
    entries = [
        each | {"annotations": {"org.opencontainers.image.ref.name": name}}
        for name, each in named.items()
    ]
    return files | {"oci-layout": b"{}", "index.json": json.dumps({"manifests": entries}).encode()}


def one_image(system: str = "linux") -> Files:
    files: Files = {}
    return layout(files, {"shop:1": add_image(files, system=system)})


def tar(files: Mapping[str, bytes | str]) -> bytes:
    """Returns an archive, in which a string is the target of a symbolic link."""
    output = io.BytesIO()
    with tarfile.open(fileobj=output, mode="w") as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            if isinstance(content, str):
                member.type, member.linkname, content = tarfile.SYMTYPE, content, b""
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))
    return output.getvalue()


def read(directory: Path, data: bytes, name: str = "") -> LocalImage:
    """Opens an archive, and reads each of its blobs."""
    (directory / "shop.tar").write_bytes(data)
    with open_image("shop.tar", base=directory, name=name) as image:
        assert [len(blob_of(image, each.digest)) for each in image.blobs] == [
            each.size for each in image.blobs
        ]
        return image


@pytest.mark.parametrize("compress", [bytes, gzip.compress, bz2.compress, lzma.compress])
def test_an_oci_archive_keeps_its_digest(
    tmp_path: Path, compress: Callable[[bytes], bytes]
) -> None:
    image = read(tmp_path, compress(tar({f"./{name}": data for name, data in one_image().items()})))

    assert image.root == image.blobs[-1]
    assert image.root.digest == add_image({})["digest"]
    assert (image.name, image.architectures, image.volumes, image.user) == (
        "shop:1",
        ("amd64",),
        ("/data",),
        "7",
    )


def test_a_layout_directory_and_standard_input_are_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, data in one_image().items():
        (tmp_path / "shop" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "shop" / name).write_bytes(data)
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(tar(one_image()))))

    with open_image("shop", base=tmp_path) as directory, open_image("-") as piped:
        assert directory.blobs == piped.blobs


def old_archive(link: str) -> bytes:
    entry = {"Config": "c.json", "RepoTags": ["shop:1"], "Layers": ["a/layer.tar", "b/layer.tar"]}
    files = {"c.json": config(layers=2), "manifest.json": json.dumps([entry]).encode()}
    return tar({**files, "a/layer.tar": LAYER, "b/layer.tar": link})


def test_an_archive_of_an_old_docker_gets_a_manifest(tmp_path: Path) -> None:
    image = read(tmp_path, old_archive("../a/layer.tar"))

    assert (image.name, layers_of(image)) == ("shop:1", [digest(LAYER)])
    assert image.root.media_type == OCI_MANIFEST


def test_a_link_never_leads_out_of_the_archive(tmp_path: Path) -> None:
    (tmp_path / "outside").write_bytes(LAYER)

    with pytest.raises(InvalidInput, match="it lacks the file 'b/layer"):
        read(tmp_path, old_archive(str(tmp_path / "outside")))


def test_an_index_loses_only_the_platforms_that_docker_did_not_pull(tmp_path: Path) -> None:
    files: Files = {}
    present = [add_image(files), add_image(files, "arm64"), add_image(files, "unknown", "unknown")]
    whole = add_blob(files, OCI_INDEX, {"manifests": present})
    partial = add_blob(files, OCI_INDEX, {"manifests": [*present, add_image({}, "s390x")]})
    archive = tar(layout(files, {"whole:1": whole, "docker.io/library/partial:latest": partial}))

    kept, shortened = read(tmp_path, archive, "whole:1"), read(tmp_path, archive, "partial")

    assert kept.root.digest == whole["digest"]
    assert shortened.root.digest != partial["digest"]
    assert kept.blobs[:-1] == shortened.blobs[:-1]
    assert kept.architectures == shortened.architectures == ("amd64", "arm64")
    with pytest.raises(InvalidInput, match=r"contains several images \('whole:1', 'docker"):
        read(tmp_path, archive)


BAD_ARCHIVES = {
    "cut in a file": (tar(one_image())[:2000], "is damaged or incomplete (unexpected end of data)"),
    "cut between files": (tar(one_image())[:1024], "is damaged or incomplete (unexpected end of"),
    "cut gzip": (
        gzip.compress(tar(one_image()))[:-20],
        "is damaged or incomplete (Compressed file",
    ),
    "changed layer": (
        tar(one_image()).replace(b"layerlayer", b"LAYERlayer", 1),
        "is damaged or incomplete (the content of sha256:",
    ),
    "absent layer": (
        tar({k: v for k, v in one_image().items() if v != LAYER}),
        "is damaged or incomplete (it lacks the blob sha256:",
    ),
    "invalid index": (
        tar({"index.json": b'{"manifests": [7]}'}),
        "is damaged or incomplete (its meta",
    ),
    "file system": (tar({"bin/sh": b""}), "contains no image; use an OCI layout or archive"),
    "windows": (tar(one_image("windows")), "is not a container image for Linux"),
    "text": (b"FROM scratch\n", "is not a tar archive of an image"),
    "empty": (b"", "is not a tar archive of an image"),
}


@pytest.mark.parametrize("case", BAD_ARCHIVES)
def test_a_bad_archive_gets_one_line(tmp_path: Path, case: str) -> None:
    data, message = BAD_ARCHIVES[case]

    with pytest.raises(InvalidInput) as error:
        read(tmp_path, data)

    assert str(error.value).startswith(f"shop.tar {message}")
    assert "\n" not in str(error.value)


def test_a_missing_file_is_not_looked_up_as_an_image(tmp_path: Path) -> None:
    with (
        pytest.raises(NotFound, match=r"absent\.tar does not exist"),
        open_image("absent.tar", base=tmp_path),
    ):
        pass
