"""Tests `warren peering`."""

import io
import json
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.harness.in_memory.peering import Pair, remove_former_peer, unpeered
from tests.unit.cli.command import CliResult, Run

__all__ = ["unpeered"]

INVITE = ("invite", "east", "--manager-address", "127.0.0.1")


@pytest.fixture
def peering(
    unpeered: Pair, warren: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Callable[..., CliResult]:
    """Returns a function that runs `warren peering` in the cluster `west` or `east`."""
    managers = dict(zip(("west", "east"), unpeered, strict=True))
    endpoints = {name: each.listen_unix(tmp_path / name) for name, each in managers.items()}

    def run(cluster: str, *words: str, stdin: str = "") -> CliResult:
        monkeypatch.setenv("WARREN_ENDPOINTS", endpoints[cluster])
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(stdin.encode())))
        return warren("peering", *words)

    return run


def test_an_invitation_is_piped_to_the_other_cluster(peering: Run) -> None:
    invited = peering("west", *INVITE)
    pending = peering("west", "ls").out.splitlines()[1].split()

    accepted = peering("east", "accept", "west", stdin=invited.out)

    assert (invited.out.count("\n"), "can be used once" in invited.err) == (1, True)
    assert pending == ["east", "pending", "acceptor", "0/0", "0", "-", "-", "-"]
    assert accepted.out == "west: accepted\nwest: connected, 1/1 links up\n"
    details = json.loads(peering("east", "inspect", "west", "-o", "json").out)
    assert [each["name"] for each in details["catalog"]["border_nodes"]] == ["m2"]
    assert [(each["node"], each["up"]) for each in details["links"]] == [("m2", True)]


def test_a_token_is_read_from_a_file_or_an_argument(peering: Run, tmp_path: Path) -> None:
    token = json.loads(peering("west", *INVITE, "-o", "json").out)["token"]
    (file := tmp_path / "token").write_text(f"{token}\r\n", encoding="utf-16")

    checked = peering("east", "accept", "west", token, "--dry-run")
    first = peering("east", "accept", "west", "--token-file", str(file), "-d")
    second = peering("east", "accept", "west", "-d", token)
    nameless = peering("east", "accept", token)

    assert [each.out for each in (checked, first, second)] == [
        "west: accepted (dry run)\n",
        "west: accepted\n",
        "west: already accepted\n",
    ]
    assert (nameless.code != 0, token in nameless.err, "PEER" in nameless.err) == (
        True,
        False,
        True,
    )


def test_a_former_peer_is_forgotten_once(peering: Run, unpeered: Pair) -> None:
    remove_former_peer(unpeered[0], "east")

    said = [peering("west", "forget", "east", *more).out for more in (["--dry-run"], [], [])]

    assert said == [
        "east: forgotten (dry run)\n",
        "east: forgotten\n",
        "east: no removed peering has this name\n",
    ]


def test_a_peering_is_paused_resumed_and_removed(peering: Run) -> None:
    peering("west", *INVITE)

    steps = [peering("west", verb, "east").out for verb in ("resume", "pause", "resume")]
    unknown = peering("west", "rm", "east", "south")
    removed = peering("west", "rm", "east")

    assert steps == ["east: already active\n", "east: paused\n", "east: resumed\n"]
    assert unknown.out == ""
    assert unknown.err == "warren: peering south not found\nwarren: nothing was removed\n"
    assert (removed.out, peering("west", "ls", "-q").out) == ("east: removed\n", "")
