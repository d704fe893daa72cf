"""Builds and pushes the image of the service mesh tests: `python build.py IMAGE`.

The image has busybox, this machine's Python, and only the modules that the two programs import, so
that five hosts can pull it quickly.
"""

import platform
import py_compile
import re
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
PYTHON = Path(sys.executable).resolve()
STANDARD_LIBRARY = Path(sysconfig.get_path("stdlib"))
PACKAGES = Path(sysconfig.get_path("platlib"))
LIST_MODULES = """
import concurrent.futures.thread, encodings.idna, encodings.latin_1, runpy, site, ssl
import urllib.request, grpc._channel, grpc._server, grpc._utilities, load, server
print(*(getattr(module, "__file__", None) or "" for module in sys.modules.values()), sep="\\n")
"""


def build(image: str, work: Path) -> None:
    root = work / "root"
    for directory in ("bin", "etc", "tmp"):
        (root / directory).mkdir(parents=True)
    (root / "tmp").chmod(0o1777)
    (root / "etc/passwd").write_text("root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n")
    (root / "etc/group").write_text("root:x:0:\nnogroup:x:65534:\n")
    shutil.copy(shutil.which("busybox") or "busybox", root / "bin/busybox")
    for applet in set(_output("busybox", "--list").split()) - {"busybox"}:
        (root / "bin" / applet).symlink_to("busybox")
    _add_python(root)
    (work / "Containerfile").write_text(
        'FROM scratch\nCOPY root/ /\nENV PYTHONPATH=/app\nCMD ["python3", "-m", "server"]\n'
    )
    buildah = ("buildah", f"--root={work}/storage", f"--runroot={work}/run", "--storage-driver=vfs")
    _output(*buildah, "build", "-q", "--isolation=chroot", "--timestamp=0", "-t", image, str(work))
    _output(*buildah, "push", "--quiet", "--tls-verify=false", image)


def _add_python(root: Path) -> None:
    search = f"import sys; sys.path += [{str(HERE)!r}, {str(PACKAGES)!r}]"
    listing = _output(str(PYTHON), "-IBS", "-c", search + LIST_MODULES)
    modules = [Path(line) for line in listing.splitlines() if line]
    for module in modules:
        base = next((each for each in (HERE, PACKAGES) if module.is_relative_to(each)), None)
        _copy(module, root, Path("/app") / module.relative_to(base) if base else module)
    binaries = (PYTHON, *(each for each in modules if each.suffix == ".so"))
    # The machine may prefer a directory that the image does not search.
    ldd = ("env", f"LD_LIBRARY_PATH=/lib/{platform.machine()}-linux-gnu", "ldd")
    for library in set(re.findall(r"(/\S+) \(0x", _output(*ldd, *map(str, binaries)))):
        _copy(Path(library), root, Path(library))
    _copy(PYTHON, root, PYTHON)
    (root / "bin/python3").symlink_to(PYTHON)
    (root / STANDARD_LIBRARY.relative_to("/") / "lib-dynload").mkdir(exist_ok=True)


def _copy(source: Path, root: Path, target: Path) -> None:
    copy = root / target.relative_to("/")
    copy.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, copy)
    if source.suffix == ".py":  # The image resets all times, so the cache must not depend on them.
        mode = py_compile.PycInvalidationMode.UNCHECKED_HASH
        py_compile.compile(str(copy), dfile=str(target), invalidation_mode=mode)


def _output(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


if __name__ == "__main__":
    if "/" not in sys.argv[1]:  # buildah would push a bare name to Docker Hub.
        sys.exit("the image name must start with a registry, as in 10.78.0.1:5000/meshapp:1")
    with tempfile.TemporaryDirectory() as directory:
        build(sys.argv[1], Path(directory))
