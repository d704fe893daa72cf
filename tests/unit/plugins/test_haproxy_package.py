"""Tests preflight's warnings about a host that cannot run tasks with a proxy."""

import platform
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.host import haproxy_package, host_kernel

MODULES = f"lib/modules/{platform.release()}"
LOADABLE = {f"{MODULES}/modules.dep": "kernel/net/netfilter/nft_redir.ko.xz: nf_nat.ko.xz"}
OTHERS = {f"{MODULES}/modules.dep": "kernel/net/netfilter/nft_nat.ko.xz:"}
LOCKED = {"proc/sys/kernel/modules_disabled": "1\n"}


@pytest.mark.parametrize(
    ("runtime", "own", "paths", "warns"),
    [
        ("system", True, [], True),
        ("system", True, ["/usr/sbin/haproxy"], False),
        ("system", False, [], False),
        ("portable", True, [], False),
    ],
)
def test_only_an_own_unit_without_the_package_is_reported(
    runtime: str, own: bool, paths: list[str], warns: bool
) -> None:
    host = {"runtime": {"name": runtime}, "own_haproxy": own, "paths": paths}

    assert bool(haproxy_package.warnings(host)) is warns


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({}, ""),
        (LOADABLE, ""),
        (OTHERS | {f"{MODULES}/modules.builtin": "kernel/net/netfilter/nft_redir.ko"}, ""),
        (LOADABLE | LOCKED | {"sys/module/nft_redir/refcnt": "0"}, ""),
        (LOADABLE | LOCKED, "may not load nft_redir"),
        (OTHERS, "lacks the module nft_redir"),
    ],
)
def test_a_kernel_that_cannot_redirect_is_reported(
    tmp_path: Path, files: dict[str, str], expected: str
) -> None:
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)

    found = host_kernel.redirect_warnings(tmp_path)

    assert [expected in each for each in found] == ([True] if expected else [])
