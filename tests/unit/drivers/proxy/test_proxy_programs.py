"""Tests which of a host's programs and directories a proxy container gets."""

from pathlib import Path

import pytest
from warren.drivers.proxy import proxy_programs

RUNTIME = "/opt/warren/runtime"
DEBIAN = ("usr/bin/sh", "usr/sbin/nft", "usr/sbin/haproxy")


def install(root: Path, *programs: str) -> None:
    for program in programs:
        (root / program).parent.mkdir(parents=True, exist_ok=True)
        (root / program).touch(mode=0o755)


def mounts(found: proxy_programs.ProxyPrograms, root: Path) -> dict[str, str]:
    return {each.target: str(each.source.relative_to(root)) for each in found.mounts}


def test_only_directories_that_exist_are_mounted(tmp_path: Path) -> None:
    install(tmp_path, *DEBIAN, "usr/lib/ld-linux-aarch64.so.1")
    (tmp_path / "lib").symlink_to("usr/lib")

    found = proxy_programs.find("", tmp_path)

    assert found is not None
    assert (found.shell, found.nft, found.haproxy) == tuple(f"/{each}" for each in DEBIAN)
    assert mounts(found, tmp_path) == {"/usr": "usr", "/lib": "usr/lib"}


@pytest.mark.parametrize("missing", DEBIAN)
def test_a_host_that_lacks_a_program_cannot_run_proxies(tmp_path: Path, missing: str) -> None:
    install(tmp_path, *(each for each in DEBIAN if each != missing))

    assert proxy_programs.find("", tmp_path) is None


def test_the_portable_haproxy_is_reached_through_the_link_to_the_runtime(tmp_path: Path) -> None:
    install(tmp_path, "bin/sh", "usr/sbin/nft", "usr/sbin/haproxy", "disk/warren/rt-1/bin/haproxy")
    (tmp_path / "opt").symlink_to("disk")
    (tmp_path / "disk/warren/runtime").symlink_to("rt-1")

    found = proxy_programs.find(RUNTIME, tmp_path)

    assert found is not None
    assert (found.shell, found.haproxy) == ("/bin/sh", f"{RUNTIME}/bin/haproxy")
    assert mounts(found, tmp_path) == {"/usr": "usr", "/bin": "bin", "/opt/warren": "disk/warren"}
