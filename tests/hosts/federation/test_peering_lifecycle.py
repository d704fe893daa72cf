"""Tests how two clusters are peered, paused, separated and restored."""

import base64
import json
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from warren.model import manifest
from warren.model.errors import WarrenError
from warren.model.peerings import PeeringState, PeeringView

from tests.bench import targets
from tests.harness.cluster import PASSPHRASE, Cluster
from tests.harness.waiting import wait_until
from tests.hosts.support import service_mesh
from tests.hosts.support.sites import PATIENCE_SECONDS, Site, Sites
from tests.hosts.support.tasks import run_in_task

SERVER, CALLER = "lifecycle-server", "lifecycle-caller"


@dataclass(frozen=True, slots=True, kw_only=True)
class Copy(Cluster):
    """A copy of east on a spare host of west's fleet, from which west's managers are in reach."""

    neighbor: Site

    @property
    def fleet_name(self) -> str:
        return self.neighbor.fleet_name

    @property
    def directory(self) -> Path:
        return self.neighbor.directory / "copy"


@pytest.fixture(scope="module", autouse=True)
def _services(sites: Sites) -> Iterator[None]:
    """Runs a server in west that is exported to east, and a caller in east."""
    server = {
        "name": SERVER,
        "image": sites.west.hello,
        "ports": [{"target": 8080}],
        "export_to": ["east"],
    }
    caller = {"name": CALLER, "image": sites.east.hello}
    with (
        sites.west.client() as west,
        sites.east.client() as east,
        service_mesh.deployed(west, server),
        service_mesh.deployed(east, caller),
    ):
        yield
        east.delete_import(SERVER)
    sites.ensure_peered()


def warren(site: Site, *words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    return site.attempt("warren", *words, stdin=stdin)


def peering(site: Site) -> PeeringView:
    with site.client() as client:
        return client.get_peering("east" if site.name == "west" else "west")


def import_server(sites: Sites) -> None:
    with sites.east.client() as client:
        client.apply_import(*manifest.parse_import({"name": SERVER, "from": ["west"]}))


def separate(sites: Sites) -> None:
    with sites.east.client() as client:
        client.delete_import(SERVER)
    sites.play_peering(warren_peering_state="absent")


def answers(sites: Sites) -> bool:
    """Returns whether the caller in east gets an answer from the server in west."""
    with sites.east.client() as client:
        try:
            command = f"busybox timeout 2 busybox wget -qO- http://{SERVER}:8080/"
            return run_in_task(client, CALLER, command).startswith("hello from")
        except WarrenError:
            return False


def wait_answer(sites: Sites) -> float:
    return wait_until(lambda: answers(sites), seconds=PATIENCE_SECONDS)


def test_the_playbook_peers_two_clusters_once(sites: Sites) -> None:
    separate(sites)
    import_server(sites)

    checked = sites.play_peering("--check", "--diff")
    listed = warren(sites.west, "peering", "ls", "-q").stdout
    began = time.monotonic()
    first = sites.play_peering("--diff", warren_peering_timeout=PATIENCE_SECONDS)
    wait_answer(sites)
    targets.report("peering.yml to the first answer", time.monotonic() - began, 15, "s")
    second = sites.play_peering()

    assert ("changed=2" in checked, listed) == (True, "")
    assert ("changed=2" in first, "changed=0" in second) == (True, True)
    assert "warren-1-p-" not in first


def test_two_people_peer_their_clusters_with_a_token(sites: Sites) -> None:
    separate(sites)
    import_server(sites)

    token = warren(sites.west, "peering", "invite", "east").stdout
    own = warren(sites.west, "peering", "accept", "west", stdin=token)
    patience = f"--wait-timeout={PATIENCE_SECONDS}s"
    accepted = warren(sites.east, "peering", "accept", "west", patience, stdin=token)
    again = warren(sites.east, "peering", "accept", "west", "--detach", token.strip())
    wait_answer(sites)

    assert (own.returncode, "is from this cluster" in own.stderr) == (1, True)
    assert (accepted.returncode, "west: connected" in accepted.stdout) == (0, True), accepted
    assert again.stdout == "west: already accepted\n"
    details = json.loads(warren(sites.east, "peering", "inspect", "west", "-o", "json").stdout)
    assert SERVER in [each["name"] for each in details["catalog"]["services"]]
    refused = warren(sites.east, "peering", "rm", "west")
    assert (refused.returncode, f"import {SERVER}" in refused.stderr) == (1, True)


def test_a_paused_peering_carries_nothing_until_it_is_resumed(peered: Sites) -> None:
    import_server(peered)
    wait_answer(peered)

    warren(peered.west, "peering", "pause", "east").check_returncode()
    wait_until(lambda: not answers(peered), seconds=PATIENCE_SECONDS)
    wait_until(lambda: "paused" in str(peering(peered.east).problems), seconds=PATIENCE_SECONDS)
    warren(peered.west, "peering", "resume", "east").check_returncode()

    targets.report("peering resume to the first answer", wait_answer(peered), None, "s")
    wait_until(peered.are_linked, seconds=PATIENCE_SECONDS)


def test_a_peering_that_the_acceptor_removed_is_repaired(peered: Sites) -> None:
    import_server(peered)
    wait_answer(peered)

    warren(peered.west, "peering", "rm", "east").check_returncode()
    wait_until(lambda: not answers(peered), seconds=PATIENCE_SECONDS)
    wait_until(
        lambda: "refused by west" in str(peering(peered.east).problems), seconds=PATIENCE_SECONDS
    )
    peered.play_peering(warren_peering_timeout=PATIENCE_SECONDS)

    wait_answer(peered)
    wait_until(peered.are_linked, seconds=PATIENCE_SECONDS)


def test_a_peering_that_the_dialer_removed_is_repaired(peered: Sites) -> None:
    with peered.east.client() as client:
        client.delete_import(SERVER)

    warren(peered.east, "peering", "rm", "west").check_returncode()
    wait_until(
        lambda: not any(link.up for link in peering(peered.west).links), seconds=PATIENCE_SECONDS
    )
    peered.play_peering(warren_peering_timeout=PATIENCE_SECONDS)
    import_server(peered)

    wait_answer(peered)
    wait_until(peered.are_linked, seconds=PATIENCE_SECONDS)


@pytest.fixture
def copy(peered: Sites) -> Iterator[Copy]:
    """Provides a bare host, and an inventory that makes it the only manager of east."""
    west, host = peered.west, "w9"
    spare = Copy(
        name="east",
        release=west.release,
        managers=(host,),
        variables={"warren_node_border": True},
        neighbor=west,
    )
    spare.boot(host)
    spare.write_inventory()
    yield spare
    spare.destroy_host(host)


def test_a_restored_copy_dials_nobody(
    peered: Sites, copy: Copy, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (host,), archive, before = copy.managers, tmp_path / "east.backup", peering(peered.west)
    # Only a backup that root makes on a manager has the dialer's credential.
    backup = f"WARREN_BACKUP_PASSPHRASE='{PASSPHRASE}' warren cluster backup -o /tmp/east.backup"
    text = peered.east.ssh("m1", f"{backup} >&2 && base64 /tmp/east.backup && rm /tmp/east.backup")
    archive.write_bytes(base64.b64decode(text))

    with monkeypatch.context() as patch:  # The restore writes a context with the name of east.
        patch.setenv("WARREN_CONFIG_DIR", str(tmp_path))
        output = copy.play("restore.yml", warren_restore_archive=archive, warren_restore_force=True)

    restored = json.loads(copy.ssh(host, "warren peering inspect west -o json"))
    connections = copy.ssh(host, "ss -Htan").split()
    managers = {f"{peered.west.address(each)}:7443" for each in peered.west.managers}
    assert "the peerings with west are restored as paused" in " ".join(output.split())
    assert (restored["state"], restored["access_id"]) == ("paused", before.access_id)
    assert (restored["last_contact"], managers.intersection(connections)) == (None, set())
    assert "restored from a backup" in restored["problems"][0]
    after = peering(peered.west)
    assert (after.state, after.catalog) == (PeeringState.CONNECTED, before.catalog)
