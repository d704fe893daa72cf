"""Tests which runtime a host gets, and how the portable one is packed and relocated."""

import tarfile
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_runtime
from ansible_collections.warren.core.plugins.module_utils.bundle.debian_archive import Package
from ansible_collections.warren.core.plugins.module_utils.host import portable_runtime, runtimes

RELEASES = ("bookworm", "trixie")
DEBIAN = {"distribution": "debian", "release": "trixie", "name": "Debian 13", "member": {}}
UBUNTU = {"distribution": "ubuntu", "release": "noble", "name": "Ubuntu 24.04", "member": {}}
DIRECTORY = Path("/opt/warren/rt-1a2b3c")


def a_loader(triplet):
    directories = f"/lib/{triplet}/\0/usr/lib/{triplet}/\0/lib/\0/usr/lib/\0"
    return f"code\0/etc/ld.so.cache\0{directories}/etc/ld.so.preload\0{directories}".encode()


@pytest.mark.parametrize(
    ("wanted", "host", "installed", "expected"),
    [
        ("auto", DEBIAN, "", "system"),
        ("auto", DEBIAN | {"release": "bullseye"}, "", "portable"),
        ("auto", UBUNTU, "", "portable"),
        ("auto", DEBIAN, "portable", "portable"),
        ("portable", DEBIAN, "", "portable"),
    ],
)
def test_a_runtime_is_selected(wanted, host, installed, expected):
    assert runtimes.select(wanted, host, RELEASES, installed) == expected
    assert runtimes.problems(expected, host, RELEASES, installed) == []


def test_only_debian_can_have_the_system_runtime():
    assert runtimes.problems("system", UBUNTU, RELEASES, "") == [
        "the system runtime requires Debian bookworm, trixie, but the host has Ubuntu 24.04: "
        "to use the portable runtime, set warren_runtime to auto"
    ]


def test_a_node_keeps_the_containerd_that_holds_its_tasks():
    node = DEBIAN | {"member": {"name": "w1"}}

    (problem,) = runtimes.problems("portable", node, RELEASES, "system")

    assert "drain the node, and run reset.yml and site.yml" in problem


def test_both_runtimes_define_the_same_paths():
    assert runtimes.describe("system", "trixie").keys() == runtimes.describe("portable", "").keys()


@pytest.mark.parametrize(
    ("installed", "update", "expected"),
    [
        ({}, False, "new"),
        ({"id": "old", "layout": 2}, False, "old"),
        ({"id": "old", "layout": 2}, True, "new"),
        ({"id": "old", "layout": 1}, False, "new"),
    ],
)
def test_a_usable_runtime_is_replaced_only_on_request(installed, update, expected):
    offered = {"id": "new", "layout": 2}

    assert portable_runtime.desired(installed, offered, update=update)["id"] == expected


@pytest.mark.parametrize("triplet", bundle_runtime.TRIPLETS.values())
def test_the_loader_keeps_its_size_and_names_only_the_runtime(triplet):
    before = a_loader(triplet)

    after = portable_runtime.isolated_loader(before, DIRECTORY)

    assert [len(each) for each in after.split(b"\0")] == [len(each) for each in before.split(b"\0")]
    paths = {each.strip(b"/-") for each in after.split(b"\0")}
    assert paths == {b"", b"code", b"opt/warren/rt-1a2b3c/lib"}


def test_a_loader_that_would_still_read_the_host_is_rejected():
    loader = a_loader("x86_64-linux-gnu").replace(b"/etc/ld.so.cache", b"/var/ld.so.cache")

    with pytest.raises(portable_runtime.InstallError, match=r"does not contain .*cache"):
        portable_runtime.isolated_loader(loader, DIRECTORY)


def test_a_directory_that_does_not_fit_is_rejected():
    with pytest.raises(portable_runtime.InstallError, match="is longer than /usr/lib/x86_64"):
        portable_runtime.isolated_loader(a_loader("x86_64-linux-gnu"), DIRECTORY / "deeper")


def test_the_archive_does_not_depend_on_the_order_of_its_files(tmp_path):
    tree = {"bin/runc": b"program", "lib/libc.so.6": b"library"}

    bundle_runtime.pack(tree, tmp_path / "one.tar.gz")
    bundle_runtime.pack(dict(reversed(tree.items())), tmp_path / "two.tar.gz")

    assert (tmp_path / "one.tar.gz").read_bytes() == (tmp_path / "two.tar.gz").read_bytes()
    with tarfile.open(tmp_path / "one.tar.gz") as tar:
        assert {each.name: each.mode for each in tar} == {"bin/runc": 0o755, "lib/libc.so.6": 0o644}


def test_a_file_outside_the_runtime_is_rejected_and_nothing_remains(tmp_path):
    bundle_runtime.pack({"+first": b"", "bin/../../outside": b""}, tmp_path / "runtime.tar.gz")

    with pytest.raises(portable_runtime.InstallError, match="is not a file of a runtime"):
        portable_runtime.create(tmp_path / "runtime.tar.gz", tmp_path / "rt")

    assert [path.name for path in tmp_path.iterdir()] == ["runtime.tar.gz"]


def test_the_runtime_has_no_nft():
    assert "bin/nft" not in bundle_runtime.PROGRAMS
    assert "nftables" not in bundle_runtime.PACKAGES


def test_only_libraries_are_taken_from_the_dependencies():
    depends = {"tool": "adduser, libone (>= 1) | libtwo, libvirtual", "libone": "zlib1g:any"}
    available = {
        name: Package("", {"Package": name, "Depends": depends.get(name, "")})
        for name in ("tool", "adduser", "libone", "libtwo", "zlib1g")
    }

    assert set(bundle_runtime.resolve(available, ["tool"])) == {"tool", "libone", "zlib1g"}


def test_a_package_is_listed_with_all_of_its_sources():
    fields = {
        "Package": "runc",
        "Version": "1.1-2+b4",
        "SHA256": "ab",
        "Source": "runc (1.1-2)",
        "Built-Using": "golang-1.24 (= 1.24.4-1),\n go-md2man (= 2:2.0~rc1-1)",
    }

    assert bundle_runtime.describe(Package("", fields)) == {
        "version": "1.1-2+b4",
        "sha256": "ab",
        "source": "runc",
        "source_version": "1.1-2",
        "built_using": {"golang-1.24": "1.24.4-1", "go-md2man": "2:2.0~rc1-1"},
    }
