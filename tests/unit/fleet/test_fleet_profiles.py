"""Tests the choice of profiles and the package mirror. tests/hosts/profiles boots the hosts."""

import functools
import http.client
import http.server
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from tests.harness.fleet import base, cloud, fleets, mirror
from tests.harness.fleet.errors import FleetError
from tests.harness.fleet.fleets import Fleet

EMPTY = Fleet(name="demo", subnet="10.77.0.0/24", hosts=())


def test_hosts_keep_their_profiles(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fleets, "STATE", tmp_path)
    fleet = fleets.extend(EMPTY, ["m1"], None, profile="small")

    fleets.save(fleets.extend(fleet, ["m1", "m2"], None))

    hosts = fleets.existing("demo").hosts
    assert [(host.profile, host.vm) for host in hosts] == [("small", True), ("", False)]


def test_refuses_to_change_the_profile_of_a_host() -> None:
    with pytest.raises(FleetError, match="m1 of fleet demo does not have the profile cloud"):
        fleets.extend(fleets.extend(EMPTY, ["m1"], None), ["m1"], None, profile="cloud")


@pytest.mark.parametrize(("release", "vm"), [("bookworm", False), (None, True)])
def test_refuses_another_kind_of_host_for_a_profile(release: str | None, vm: bool) -> None:
    with pytest.raises(FleetError, match="omit --vm and --release"):
        fleets.extend(EMPTY, ["m1"], release, vm=vm, profile="cloud")


def test_a_profile_without_packages_shares_the_plain_image() -> None:
    image = functools.partial(base.Image, release="trixie", vm=True)

    assert image(profile="small").directory == image().directory


def test_the_private_address_follows_from_the_public_one() -> None:
    fleet = fleets.extend(EMPTY, ["m1"], None, profile="cloud")

    assert cloud.private_address(fleet, fleet.host("m1")) == "172.29.0.11"


@contextmanager
def serving(handler: Callable[..., http.server.BaseHTTPRequestHandler]) -> Iterator[str]:
    with http.server.HTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield f"127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("/debian/Release", "site/archive/Release"),
        ("/python/a.whl", "own/python/a.whl"),
        ("/debian/missing", None),
        ("/debian/../private", None),
        ("/debian/%2e%2e/private", None),
        ("http://{site}/private", None),
    ],
)
def test_the_mirror_serves_only_the_archive_and_its_own_files(
    tmp_path: Path, path: str, expected: str | None
) -> None:
    for name in "site/archive/Release", "site/private", "own/python/a.whl":
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(name)
    files = functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path / "site")

    with serving(files) as site:
        options = {"archive": f"http://{site}/archive", "directory": str(tmp_path / "own")}
        with (
            serving(functools.partial(mirror.Handler, **options)) as address,
            closing(http.client.HTTPConnection(address, timeout=10)) as connection,
        ):
            connection.request("GET", path.format(site=site))
            response = connection.getresponse()
            body = response.read().decode()

    assert (response.status, body) == (200, expected) if expected else response.status == 404
