"""Tests the gateway's terminals with real processes behind the real exec stream."""

import asyncio
import logging
from collections.abc import AsyncIterator
from datetime import timedelta
from typing import Any

import pytest
from warren.api import warren_pb2
from warren.manager.gateway import streams, terminals
from warren.testing.builders import a_spec

from tests.harness.in_memory.commands import ScriptedCommands
from tests.unit.manager.gateway.gateway_kit import Site, a_site
from tests.unit.manager.gateway.terminal_kit import a_terminal, a_worker, until
from tests.unit.manager.manager_kit import PORTS

OPEN = "/tasks/web/terminal"
CAT = {"command": ["cat"]}


@pytest.fixture
async def site() -> AsyncIterator[Site]:
    async with a_site(PORTS) as site:
        yield site


@pytest.fixture(autouse=True)
async def commands(site: Site) -> AsyncIterator[ScriptedCommands]:
    async with a_worker(site, a_spec("web")) as commands:
        yield commands


async def browser_headers(site: Site) -> dict[str, str]:
    token = site.headers["authorization"].removeprefix("Bearer ")
    signed_in = await site.ask("POST", "/session", {"token": token})
    cookie = signed_in.headers["set-cookie"].partition(";")[0]
    origin = f"https://{site.address}"
    return {"authorization": "", "cookie": cookie, "host": site.address, "origin": origin}


async def test_input_arrives_once_and_in_order_and_the_command_is_logged(
    site: Site, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    script = 'stty size; read a; read b; stty size; echo "<$a $b>"; exit 7'
    start = {"command": ["sh", "-c", script], "columns": 90, "rows": 30, "user": "0"}

    async with a_terminal(site, start) as terminal:
        await terminal.wait_output(b"30 90")
        sent = [
            await terminal.send(1, b"one\r", columns=50, rows=10),
            await terminal.send(1, b"one\r"),
            await terminal.send(3, b"three\r"),
            await terminal.send(2, b"two\r"),
        ]

        assert await terminal.last_line() == {"exit_code": 7}
    assert [each.status for each in sent] == [204, 204, 409, 204]
    assert terminal.output.endswith(b"10 50\r\n<one two>\r\n")
    assert "anna runs sh in web.1 as user '0'" in caplog.messages
    assert (await terminal.send(3, b"late")).status == 404


async def test_only_operators_on_the_same_origin_get_a_terminal(
    site: Site, commands: ScriptedCommands
) -> None:
    cookie = await browser_headers(site)
    refused: list[dict[str, str]] = [
        {"authorization": ""},
        {"authorization": await site.token("vera", "viewer")},
        {"authorization": await site.token("dora", "deployer")},
        {**cookie, "origin": "https://other.example"},
        {**cookie, "origin": ""},
    ]

    opened = [(await site.ask("POST", OPEN, CAT, **each)).status for each in refused]
    async with a_terminal(site, CAT) as terminal:
        path, other = f"/terminals/{terminal.id}/input", await site.token("anna", "operator")
        typed = [
            (await site.ask("POST", path, {"sequence": 1}, **each)).status
            for each in (*refused, {"authorization": other})
        ]

    assert opened == [401, 403, 403, 403, 403]
    assert typed == [*opened, 404]
    assert commands.started == [("cat",)]


async def test_a_terminal_that_cannot_start_gets_a_status_and_a_reason(site: Site) -> None:
    cases: list[tuple[Any, int, str]] = [
        ([], 400, "body: must be an object"),
        ({"command": "sh"}, 400, "command: must be a list of strings"),
        ({"rows": 0}, 400, "rows: must be an integer between 1 and 1000"),
        ({"user": 0}, 400, "user: must be a string"),
        ({"tty": True}, 400, "tty: unknown key"),
        ({"command": ["x" * 2**16]}, 413, "the body is larger than 64"),
        ({"container": "tunnel"}, 400, "web has no sidecar tunnel"),
        ({"command": ["no-such-program"]}, 412, "cannot run no-such-program"),
    ]

    for body, status, reason in cases:
        answer = await site.ask("POST", OPEN, body)

        assert (answer.status, reason in answer.body["message"]) == (status, True), answer.body


async def test_the_command_ends_when_the_client_leaves(
    site: Site, commands: ScriptedCommands, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with a_terminal(site, CAT):
        assert len(commands.running) == 1
        monkeypatch.setattr(terminals, "TERMINALS_MAX", 1)
        of_manager = await site.ask("POST", OPEN, CAT)
        monkeypatch.setattr(terminals, "TERMINALS_PER_USER_MAX", 1)
        of_user = await site.ask("POST", OPEN, CAT)

    await until(lambda: not commands.running)
    assert (of_manager.status, of_user.status) == (503, 503)
    assert "anna has 1 open terminals" in of_user.body["message"]
    assert (await site.ask("POST", OPEN, {"command": ["true"]})).status == 200


async def test_signing_out_ends_the_terminals_of_browsers_only(
    site: Site, commands: ScriptedCommands
) -> None:
    cookie = await browser_headers(site)
    async with a_terminal(site, CAT, **cookie) as in_browser, a_terminal(site, CAT) as of_script:
        await site.ask("DELETE", "/session", **cookie)

        assert (await in_browser.last_line())["message"] == "you signed out"
        await until(lambda: len(commands.running) == 1)
        assert (await of_script.send(1, b"x")).status == 204


async def test_revoking_the_credential_ends_a_terminal_whose_client_does_not_read(
    site: Site, commands: ScriptedCommands
) -> None:
    (access,) = site.manager.context.store.state.accesses
    async with a_terminal(site, {"command": ["yes"]}) as terminal:
        await until(lambda: terminal.reader._paused)  # type: ignore[attr-defined]

        await site.control.RevokeAccess(warren_pb2.RevokeAccessRequest(access=access))

        await until(lambda: not commands.running)
        assert (await terminal.last_line())["message"] == "the credential of anna was revoked"


@pytest.mark.parametrize(
    ("limit", "reason"), [("IDLE_TIMEOUT", "was idle"), ("UNATTENDED_TIMEOUT", "nothing was typed")]
)
async def test_an_unused_terminal_ends(
    site: Site, commands: ScriptedCommands, monkeypatch: pytest.MonkeyPatch, limit: str, reason: str
) -> None:
    monkeypatch.setattr(terminals, "_CHECK_INTERVAL", 0.01)
    async with a_terminal(site, CAT) as terminal:
        monkeypatch.setattr(terminals, limit, timedelta())

        assert reason in (await terminal.last_line())["message"]
        await until(lambda: not commands.running)


async def test_output_waits_until_the_client_acknowledges_it(site: Site) -> None:
    start = {"command": ["sh", "-c", "stty -echo; printf one; read a; printf two"], "window": 3}
    async with a_terminal(site, start) as terminal:
        await terminal.wait_output(b"one")
        await terminal.send(1, b"\r")
        following = asyncio.create_task(terminal.next_line())
        await site.ask("POST", OPEN, {"command": ["true"]})  # This takes longer than the output.
        assert not following.done()

        await site.ask("POST", f"/terminals/{terminal.id}/input", {"received": 3})

        await following
        assert terminal.output == b"onetwo"


async def test_input_that_the_command_does_not_read_is_refused(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(terminals, "INPUT_WAIT", 0.1)
    start = {"command": ["sh", "-c", "stty raw -echo; echo ready; sleep 60"]}
    async with a_terminal(site, start) as terminal:
        await terminal.wait_output(b"ready")

        statuses = [(await terminal.send(number, b"x" * 45_000)).status for number in range(1, 13)]

    assert statuses == [204] * 11 + [412]


async def test_a_quiet_terminal_sends_keepalives_and_notices_a_disconnect(
    site: Site, commands: ScriptedCommands, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(streams, "KEEPALIVE_INTERVAL", 0.01)

    async with a_terminal(site, CAT) as terminal:
        assert await terminal.reader.readexactly(12) == b"1\r\n\n\r\n" * 2

    await until(lambda: not commands.running)
