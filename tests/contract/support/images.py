"""Builds two tiny images as Docker archives: busybox, and the sandbox's pause image."""

import hashlib
import io
import json
import shutil
import tarfile
from pathlib import Path

PAUSE = "warren.test/pause:1"
BUSYBOX = "warren.test/busybox:1"
"""The test image. It has a user `app` (1234:1234) and /work, and stops on SIGTERM."""
RTMIN_16 = "warren.test/rtmin:1"
TYPO = "warren.test/typo:1"
STOP_SIGNALS = {RTMIN_16: "SIGRTMIN+16", TYPO: "SIGTREM"}
"""Variants with stop signals that containerd cannot parse: an unsupported one and an invalid
one.
"""

_OCI = "application/vnd.oci.image"
_ARM64 = 0xB7
"""The machine type in an ELF header."""
_APPLETS = (
    "sh",
    "sleep",
    "cat",
    "id",
    "pwd",
    "env",
    "nc",
    "true",
    "false",
    "echo",
    "hostname",
    "ls",
    "stty",
)


def write_pause(path: Path) -> None:
    """Writes the pause image. `catatonit -P` only waits and reaps child processes."""
    layer = _layer({"pause": _program("catatonit")})
    _write(path, PAUSE, layer, {"Entrypoint": ["/pause", "-P"]})


def write_busybox(path: Path, name: str = BUSYBOX, **config: str) -> None:
    """Writes an image with a shell and the commands that the tests run."""
    layer = _layer(
        {
            "bin/busybox": _program("busybox"),
            "etc/passwd": b"root:x:0:0::/:/bin/sh\napp:x:1234:1234::/work:/bin/sh\n",
            "etc/group": b"root:x:0:\napp:x:1234:\nstaff:x:50:\n",
            "work/.keep": b"",
            "tmp/.keep": b"",
        },
        links={f"bin/{name}": "busybox" for name in _APPLETS},
    )
    plain = {"Cmd": ["sleep", "3600"], "Env": ["PATH=/bin", "FROM_IMAGE=1"]}
    _write(path, name, layer, {**plain, **config})


def write_layout(directory: Path, architectures: tuple[str, ...], *, indexed: bool) -> None:
    """Writes the OCI layout of an image for only these architectures.

    The binary is always for ARM, whatever the image declares. Without an index, runtimes pull the
    image regardless of its architecture.
    """
    program = _program("busybox")
    program = program[:18] + _ARM64.to_bytes(2, "little") + program[20:]
    manifests = []
    for architecture in architectures:
        layer = _layer({"bin/app": program, f"for-{architecture}": b""})
        runs = {
            "Cmd": ["/bin/app"],
            "Volumes": {"/data": {}},
            "Healthcheck": {"Test": ["CMD", "ok"]},
        }
        config = {"architecture": architecture, "os": "linux", "config": runs}
        rootfs = {"type": "layers", "diff_ids": [_digest(layer)]}
        manifest = {
            "schemaVersion": 2,
            "mediaType": f"{_OCI}.manifest.v1+json",
            "config": _blob(directory, "config.v1+json", _json({**config, "rootfs": rootfs})),
            "layers": [_blob(directory, "layer.v1.tar", layer)],
        }
        described = _blob(directory, "manifest.v1+json", _json(manifest))
        platform = {"architecture": architecture, "os": "linux"}
        manifests.append({**described, "platform": platform})
    index = {"schemaVersion": 2, "mediaType": f"{_OCI}.index.v1+json", "manifests": manifests}
    if indexed:
        described = _blob(directory, "index.v1+json", _json(index))
        index = {"schemaVersion": 2, "manifests": [described]}
    (directory / "index.json").write_bytes(_json(index))
    (directory / "oci-layout").write_bytes(_json({"imageLayoutVersion": "1.0.0"}))


def _blob(directory: Path, kind: str, content: bytes) -> dict[str, object]:
    digest = _digest(content)
    path = directory / "blobs" / digest.replace(":", "/")
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return {"mediaType": f"{_OCI}.{kind}", "digest": digest, "size": len(content)}


def _json(value: dict[str, object]) -> bytes:
    return json.dumps(value).encode()


def _program(name: str) -> bytes:
    found = shutil.which(name)
    assert found is not None, f"{name} is not installed"
    return Path(found).read_bytes()


def _layer(files: dict[str, bytes], links: dict[str, str] | None = None) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(content), 0o755
            archive.addfile(entry, io.BytesIO(content))
        for name, target in (links or {}).items():
            entry = tarfile.TarInfo(name)
            entry.type, entry.linkname = tarfile.SYMTYPE, target
            archive.addfile(entry)
    return buffer.getvalue()


def _write(path: Path, name: str, layer: bytes, config: dict[str, object]) -> None:
    image = json.dumps(
        {
            "architecture": "amd64",
            "os": "linux",
            "config": config,
            "rootfs": {"type": "layers", "diff_ids": [_digest(layer)]},
        }
    ).encode()
    config_name = f"{hashlib.sha256(image).hexdigest()}.json"
    manifest = [{"Config": config_name, "RepoTags": [name], "Layers": ["layer.tar"]}]
    with tarfile.open(path, mode="w") as archive:
        for member, content in (
            ("manifest.json", json.dumps(manifest).encode()),
            (config_name, image),
            ("layer.tar", layer),
        ):
            entry = tarfile.TarInfo(member)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))


def _digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"
