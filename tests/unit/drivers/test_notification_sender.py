"""Tests the delivery of notifications with Apprise, to real HTTP and mail servers."""

import socket
import sys
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path

import pytest
from warren.drivers.outbound import notifications
from warren.drivers.outbound.notifications import NotificationSender
from warren.model.problems import Severity

from tests.harness import receivers
from tests.harness.receivers import TOKEN, Received, Receiver

TITLE, BODY = "demo: 1 new problem", "critical: service wäb: {{ 7*7 }} & more"


@pytest.fixture(autouse=True)
def no_proxy(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("http_proxy", "https_proxy", "no_proxy", "requests_ca_bundle"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)


@pytest.fixture
def web() -> Iterator[Receiver]:
    with receivers.http_receiver() as receiver:
        yield receiver


def trust(monkeypatch: pytest.MonkeyPatch, directory: Path) -> None:
    (directory / "ca.pem").write_bytes(receivers.authority())
    monkeypatch.setenv("SSL_CERT_FILE", str(directory / "ca.pem"))


async def send(url: str) -> str:
    return await NotificationSender().send(url.encode(), TITLE, BODY, Severity.CRITICAL)


async def test_a_url_from_a_windows_file_works_and_a_private_ca_must_be_trusted(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    with receivers.http_receiver(tls=True) as web:
        untrusted = await send(web.url("jsons"))
        trust(monkeypatch, tmp_path)
        trusted = await send(f"\ufeff{web.url('JSONS')}\r\n")

    assert untrusted.startswith("the server's certificate is not trusted: ")
    assert (trusted, web.received) == ("", [Received(f"/hook/{TOKEN}", TITLE, BODY)])


async def test_a_heartbeat_needs_a_trusted_ca(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    with receivers.http_receiver(tls=True) as web:
        untrusted = await NotificationSender().ping(web.url("https").encode())
        trust(monkeypatch, tmp_path)
        trusted = await NotificationSender().ping(web.url("https").encode())

    assert untrusted.startswith("the server's certificate is not trusted: ")
    assert (trusted, len(web.received)) == ("", 1)


@pytest.mark.filterwarnings("ignore:Session.login_data:DeprecationWarning")  # It is aiosmtpd's.
async def test_mail_uses_starttls_and_a_password(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    with receivers.mail_receiver() as mail:
        untrusted = await send(mail.mail_url())
        trust(monkeypatch, tmp_path)
        errors = [await send(mail.mail_url("wrong")), await send(mail.mail_url())]

    assert untrusted.startswith("the server's certificate is not trusted: ")
    assert errors == ["SMTP status 535", ""]
    assert mail.received == [Received("ops@shop.example", TITLE, BODY)]


async def test_a_message_links_to_no_icon(web: Receiver) -> None:
    assert await send(f"mmost://{web.address}/{TOKEN}") == ""
    assert "http" not in web.received[0].body


async def test_a_refused_connection_has_a_reason_without_the_url() -> None:
    with socket.create_server(("127.0.0.1", 0)) as closed:
        nobody = Receiver(f"127.0.0.1:{closed.getsockname()[1]}")

    assert await send(nobody.url()) == "the connection failed: Connection refused"


async def test_a_server_that_hangs_is_given_up(
    web: Receiver, monkeypatch: pytest.MonkeyPatch
) -> None:
    web.status = 0

    assert await send(f"{web.url()}?rto=0.1") == "the server did not respond in time"
    monkeypatch.setattr(notifications, "DEADLINE", timedelta(seconds=1))
    assert await send(f"{web.url()}?rto=50") == "the sender did not exit within 1 s"


async def test_the_proxy_in_the_environment_is_used(
    web: Receiver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HTTPS_PROXY", f"http://{web.address}")

    await send("jsons://127.0.0.1:9/hook")
    await NotificationSender().ping(b"https://127.0.0.1:9/up")

    assert [each.path for each in web.received] == ["127.0.0.1:9"] * 2


async def test_a_url_cannot_name_a_file_of_the_manager(web: Receiver, tmp_path: Path) -> None:
    (tmp_path / "key").write_text('{"private": 1}')
    url = f"workflow://{web.address}/flow/{TOKEN}?template={tmp_path / 'key'}"

    assert "not valid" in await NotificationSender().check(url.encode(), is_heartbeat=False)


@pytest.mark.parametrize(
    ("url", "is_heartbeat", "error"),
    [
        (f"slak://{TOKEN}", False, "unknown notification scheme slak://; use an Apprise URL, "),
        (f"slack://{TOKEN}", False, "the URL is not valid for Slack; "),
        ("syslog://user", False, "the notification scheme syslog:// is not supported"),
        (f"https://127.0.0.1/{TOKEN}", False, "https:// names no known service; for a plain "),
        (TOKEN, False, "the value must be one URL without spaces"),
        (f"json://127.0.0.1/{TOKEN}\njson://127.0.0.2", False, "the value must be one URL "),
        (f"file:///{TOKEN}", True, "a heartbeat URL must start with https:// or http://, not "),
        (f"https://127.0.0.1:{TOKEN}", True, "the URL is malformed"),
        (f"https://u:{TOKEN}@127.0.0.1/", True, "a heartbeat URL cannot have a user"),
    ],
)
async def test_a_bad_url_is_explained_and_not_quoted(
    url: str, is_heartbeat: bool, error: str
) -> None:
    found = await NotificationSender().check(url.encode(), is_heartbeat=is_heartbeat)

    assert found.startswith(error)
    assert TOKEN not in found


async def test_a_check_sends_nothing_and_apprise_stays_in_the_child(web: Receiver) -> None:
    sender = NotificationSender()

    assert await sender.check(web.url().encode(), is_heartbeat=False) == ""
    assert await sender.check(web.url("http").encode(), is_heartbeat=True) == ""
    assert await sender.check("x".encode("utf-16"), is_heartbeat=False) == (
        "the URL is not UTF-8 text"
    )
    assert (web.received, "apprise" in sys.modules) == ([], False)
