"""Provides buildah with a storage of its own, and a Debian image that needs no registry."""

import shutil
from pathlib import Path

from tests.harness.fleet import base, commands

RELEASE = "trixie"
BASE_IMAGE = f"localhost/debian:{RELEASE}"
STORAGE = base.cache().parent / "example"
BUILDAH = ("buildah", "--root", str(STORAGE / "storage"), "--runroot", str(STORAGE / "run"))
LOCAL_CAS = Path("/usr/local/share/ca-certificates")


def create_base_image() -> None:
    """Turns the fleet's Debian into an image that uses this machine's apt mirror and CAs."""
    if commands.succeeds([*BUILDAH, "inspect", "--type", "image", BASE_IMAGE]):
        return
    container = commands.run([*BUILDAH, "from", "scratch"]).strip()
    try:
        root = Path(commands.run([*BUILDAH, "mount", container]).strip())
        commands.run(["cp", "--archive", f"{base.ready(RELEASE)}/.", str(root)])
        (root / "etc/apt/sources.list").write_text(f"deb {base.mirror()} {RELEASE} main\n")
        if LOCAL_CAS.is_dir():
            shutil.copytree(LOCAL_CAS, root / LOCAL_CAS.relative_to("/"), dirs_exist_ok=True)
        path = "PATH=/usr/sbin:/usr/bin:/sbin:/bin"
        commands.run([*BUILDAH, "config", "--env", path, container])
        commands.run([*BUILDAH, "commit", "--quiet", container, BASE_IMAGE])
    finally:
        commands.run([*BUILDAH, "rm", container])
