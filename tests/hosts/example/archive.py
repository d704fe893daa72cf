"""Reads the images in the OCI archive that the example's `make build` writes."""

import dataclasses
import json
import tarfile
from pathlib import Path
from typing import Any


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class Image:
    user: str
    files: dict[str, bytes]

    def write_program(self, directory: Path) -> Path:
        program = directory / "hello"
        program.write_bytes(self.files["hello"])
        program.chmod(0o755)
        return program


def images(path: Path) -> dict[str, Image]:
    """Returns the archive's images by architecture."""
    with tarfile.open(path) as archive:

        def blob(descriptor: dict[str, str]) -> Any:
            return archive.extractfile("blobs/" + descriptor["digest"].replace(":", "/"))

        (index,) = json.load(archive.extractfile("index.json"))["manifests"]
        found = {}
        for entry in json.load(blob(index))["manifests"]:
            manifest = json.load(blob(entry))
            config = json.load(blob(manifest["config"]))
            files = {}
            for descriptor in manifest["layers"]:
                with tarfile.open(fileobj=blob(descriptor)) as layer:
                    files |= {m.name: layer.extractfile(m).read() for m in layer if m.isfile()}
            found[config["architecture"]] = Image(user=config["config"]["User"], files=files)
        return found
