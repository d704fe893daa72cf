"""Tests `warren login` with a scripted provider. `tests/single_sign_on` has real ones."""

import json
import re
import socket
import time
import webbrowser
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from http.client import HTTPConnection
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import parse_qsl, urlencode, urlsplit

import pytest
from warren.client import contexts
from warren.client.login import flows, sessions

from tests.harness.sign_in import Cluster, cluster
from tests.harness.token_issuer import DISCOVERY, TokenIssuer, token_issuer
from tests.unit.cli.command import Run

__all__ = ["cluster"]

LOGIN_AGAIN = "run warren login --context production"


@dataclass
class Person:
    """Stands in for the browser, and for the provider's pages."""

    issuer: TokenIssuer
    callbacks: list[dict[str, str]] = field(default_factory=lambda: [{"code": "c"}])
    """The queries with which the browser returns. The state is the right one by default."""
    polls: list[str] = field(default_factory=list)
    """The errors with which the provider responds to the first polls of the device flow."""
    waited: list[float] = field(default_factory=list)
    asked: dict[str, str] = field(default_factory=dict)

    def open(self, url: str) -> None:
        self.asked = dict(parse_qsl(urlsplit(url).query))
        tokens = {"id_token": self.issuer.token(nonce=self.asked["nonce"])}
        self.issuer.overrides["/token"] = (200, tokens)
        for each in self.callbacks:
            connection = HTTPConnection(urlsplit(self.asked["redirect_uri"]).netloc)
            connection.request(
                "GET", f"/callback?{urlencode({'state': self.asked['state'], **each})}"
            )
            connection.getresponse().read()
            connection.close()

    def sleep(self, seconds: float) -> None:
        self.waited.append(seconds)
        granted = 200, {"id_token": self.issuer.token()}
        self.issuer.overrides["/token"] = (
            (400, {"error": self.polls.pop(0)}) if self.polls else granted
        )

    def offer_device(self) -> None:
        url = self.issuer.url
        metadata = {**self.issuer.metadata(), "device_authorization_endpoint": f"{url}/device"}
        codes = {"device_code": "d", "user_code": "AB-CD", "verification_uri": url, "interval": 2}
        self.issuer.overrides |= {DISCOVERY: (200, metadata), "/device": (200, codes)}


@pytest.fixture
def person(warren: Run, cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[Person]:
    for variable in ("WARREN_ENDPOINTS", "DISPLAY", "WAYLAND_DISPLAY"):
        monkeypatch.delenv(variable, raising=False)
    monkeypatch.setenv("BROWSER", "false")
    monkeypatch.setattr(flows, "WAIT_SECONDS", 30)
    with token_issuer() as issuer:
        cluster.configure(issuer.settings(scopes=["groups"]))
        found = Person(issuer)
        monkeypatch.setattr(webbrowser, "open", found.open)
        clock = SimpleNamespace(sleep=found.sleep, monotonic=time.monotonic)
        monkeypatch.setattr(flows, "time", clock)
        yield found


def test_a_person_signs_in_and_out_and_the_context_stays_public(
    warren: Run, cluster: Cluster, person: Person
) -> None:
    before = warren("ls")
    signed_in = warren("login", "-o", "json")
    mode = contexts.credential_path("production").stat().st_mode & 0o777
    during, signed_out, after = warren("ls"), warren("logout"), warren("ls")

    (access,) = cluster.manager.state.accesses.values()
    assert json.loads(signed_in.out) == {
        "context": "production",
        "cluster": "demo",
        "name": "staff:vera",
        "role": "viewer",
        "stacks": [],
        "access": access.id,
        "not_after": access.not_after.isoformat().replace("+00:00", "Z"),
    }
    assert (person.asked["scope"], mode, during.code) == ("openid groups", 0o600, 0)
    assert before.err.startswith(f"warren: you are not signed in; {LOGIN_AGAIN}")
    assert (signed_out.out, after) == ("Signed out of demo\n", before)
    assert warren("logout").out == "Not signed in to demo\n"
    assert contexts.load("production") == cluster.context


def test_the_credential_is_not_renewed_and_at_its_end_commands_say_to_sign_in(
    warren: Run, cluster: Cluster, person: Person, monkeypatch: pytest.MonkeyPatch
) -> None:
    warren("login")
    results = []
    for hours in (7.9, 8):
        now = datetime.now(UTC) + timedelta(hours=hours)
        monkeypatch.setattr(sessions, "_now", lambda now=now: now)
        results.append(warren("problems"))

    assert (results[0].err, "staff:vera" in results[0].out) == ("", False)
    assert re.fullmatch(f"warren: .* of staff:vera expired on .*; {LOGIN_AGAIN}\n", results[1].err)
    assert "RenewAccess" not in cluster.manager.calls


def test_after_a_revocation_commands_say_to_sign_in_but_not_after_a_denial(
    warren: Run, cluster: Cluster, person: Person
) -> None:
    warren("login")

    denied = warren("service", "create", "web", "web:1")
    cluster.configure()

    assert (denied.code, LOGIN_AGAIN in denied.err) == (1, False)
    assert re.search(f"was revoked.*; {LOGIN_AGAIN}$", warren("ls").err)


def test_a_damaged_credential_and_that_of_a_removed_context_do_not_count(
    warren: Run, cluster: Cluster, person: Person
) -> None:
    warren("login")
    warren("context", "rm", "production")
    contexts.save("production", cluster.context)
    removed = warren("ls", "--context", "production")
    contexts.credential_path("production").write_text("[]")

    assert LOGIN_AGAIN in removed.err
    assert warren("ls", "--context", "production") == removed


def test_a_callback_of_another_sign_in_is_ignored(warren: Run, person: Person) -> None:
    person.callbacks.insert(0, {"state": "é", "error": "access_denied"})

    assert warren("login").code == 0


def test_a_refusal_by_the_provider_is_shown_as_text(warren: Run, person: Person) -> None:
    person.callbacks = [{"error": "access_denied", "error_description": "\x1b[2Jno"}]

    refused = warren("login")

    assert refused.code == 1
    assert refused.err.endswith("staff refused the sign-in: access_denied: \\x1b[2Jno\n")


def test_without_a_browser_the_device_flow_polls_as_slowly_as_it_is_told(
    warren: Run, person: Person, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("BROWSER")
    person.offer_device()
    person.polls = ["authorization_pending", "slow_down"]

    signed_in = warren("login")

    assert signed_in.err == f"Open {person.issuer.url} on any device, and confirm the code AB-CD\n"
    assert (signed_in.code, person.waited) == (0, [2, 2, 7])


@pytest.mark.parametrize("words", [(), ("--device",)], ids=str)
def test_a_sign_in_that_nobody_completes_ends(
    warren: Run, person: Person, monkeypatch: pytest.MonkeyPatch, words: tuple[str, ...]
) -> None:
    monkeypatch.setattr(flows, "WAIT_SECONDS", 0)
    monkeypatch.setattr(webbrowser, "open", lambda _: None)
    person.offer_device()

    assert warren("login", *words).err.endswith("staff was not completed in time\n")


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"issuer": "https://other.example"}, "does not describe the issuer of identity provider"),
        ({"authorization_endpoint": "file:///etc/x"}, "'file:///etc/x' is not an https:// URL"),
        ({"token_endpoint": None}, "identity provider staff has no token_endpoint"),
    ],
)
def test_a_provider_with_odd_metadata_is_refused(
    warren: Run, person: Person, change: dict[str, str], message: str
) -> None:
    person.issuer.overrides[DISCOVERY] = (200, {**person.issuer.metadata(), **change})

    assert message in warren("login").err


def test_options_that_cannot_work_name_the_cause(
    warren: Run, cluster: Cluster, person: Person
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        busy = warren("login", "--port", str(port))
    no_device = warren("login", "--device")
    staff = person.issuer.settings()
    cluster.configure(staff, {**staff, "name": "guests", "client_id": "guests"})
    ambiguous, chosen = warren("login"), warren("login", "--provider", "staff", "--port", str(port))
    cluster.configure()

    assert busy.err == f"warren: cannot listen on port {port}: Address already in use\n"
    assert no_device.err.endswith("staff has no device flow; leave out --device\n")
    assert ambiguous.err == "warren: --provider: must be one of staff, guests\n"
    assert (chosen.code, person.asked["redirect_uri"]) == (0, f"http://127.0.0.1:{port}/callback")
    assert "cluster demo has no identity provider for people" in warren("login").err
    assert warren("login", "--port", "65536").code == 2


def test_a_context_with_a_key_is_neither_signed_in_nor_out(warren: Run, cluster: Cluster) -> None:
    contexts.save("production", replace(cluster.context, client_cert="c", client_key="k"))

    for command in ("login", "logout"):
        assert "context production has its own key" in warren(command).err


def test_an_exported_context_has_no_key_and_can_be_added_twice(
    warren: Run, cluster: Cluster, tmp_path: Path
) -> None:
    file = tmp_path / "warren-context.yml"
    warren("access", "issue", "anna", "--role", "viewer", "--file", str(file))
    own = replace(contexts.read(file), endpoints=cluster.context.endpoints, renew_at="")
    contexts.save("own", own)
    export = ("context", "export", "--context", "own")
    disabled = warren(*export)
    cluster.configure()

    file.write_text(warren(*export).out)
    added = [warren("context", "add", name, str(file)).code for name in ("new", "new", "own")]

    assert "set warren_gateway_port" in disabled.err
    assert contexts.load("new") == replace(cluster.context, gateways=("https://127.0.0.1:7442",))
    assert (added, "PRIVATE KEY" in file.read_text()) == ([0, 0, 1], False)
    assert "gateways:\n- https://a.example\n" in warren(*export, "--gateway=https://a.example").out
    assert "is not an https:// URL" in warren(*export, "--gateway=http://a.example").err
    assert "the local socket has no endpoints" in warren("context", "export").err
    assert "is not from a sign-in" in warren("context", "credential", "--context", "own").err


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "client_cert is missing"),
        ("gateways: https://a.example", "gateways must be a list of https:// URLs"),
        ("gateways: [https://a.example]\nclient_cert: c", "client_key is missing"),
    ],
)
def test_a_context_needs_a_key_or_gateways(
    warren: Run, tmp_path: Path, text: str, message: str
) -> None:
    file = tmp_path / "context.yml"
    file.write_text(f"cluster: demo\nendpoints: [m1]\nca_cert: ca\n{text}")

    assert warren("context", "add", "demo", str(file)).err == f"warren: {file}: {message}\n"
