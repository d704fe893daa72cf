"""The event source and the rulebook `trouble` under the real ansible-rulebook, which needs Java."""

import json
import subprocess
import sys
from collections.abc import Iterator
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from threading import Thread

import pytest
import yaml
from warren.model.events import Event, EventKind

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import ROOT

EDA = ROOT / "extensions/eda"


class Chat(HTTPServer):
    """A webhook on loopback that records the texts it receives."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), ChatHandler)
        self.texts: list[str] = []


class ChatHandler(BaseHTTPRequestHandler):
    server: Chat

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.end_headers()
        self.server.texts.append(json.loads(body)["text"])


@pytest.fixture
def chat() -> Iterator[Chat]:
    with Chat() as server:
        Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def test_a_log_line_reaches_the_chat_and_is_not_evaluated(
    manager: InMemoryManager, environment: dict[str, str], chat: Chat, tmp_path: Path
) -> None:
    marker = tmp_path / "evaluated"
    lookup = f"lookup('ansible.builtin.pipe', 'touch {marker}')"
    prefix = "web: rollout 5 is rolled back: exit code 1; last log line: "
    line = "{{ 6 * 7 }} {{ " + lookup + " }} {% if 1 %}a{% endif %} {# b #} $ANSIBLE_VAULT"
    manager.record_events(
        Event(
            index=7,
            at=datetime(2026, 1, 1, tzinfo=UTC),
            kind=EventKind.ROLLOUT_ENDED,
            message=prefix + line,
            service="web",
        )
    )

    done = subprocess.run(
        command(tmp_path, chat),
        cwd=tmp_path,
        env={**environment, "PATH": f"{Path(sys.executable).parent}:{environment['PATH']}"},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
        timeout=180,
    )

    received = "{ { 6 * 7 }} { { " + lookup + " }} { % if 1 %}a{ % endif %} { # b #}"
    received += " $ ANSIBLE_VAULT"
    assert (done.returncode, chat.texts, marker.exists()) == (0, [prefix + received], False), done


def command(directory: Path, chat: Chat) -> list[str]:
    """Runs the shipped rulebook from the cluster's first event until one action has finished."""
    (ruleset,) = yaml.safe_load((EDA / "rulebooks/trouble.yml").read_text())
    # Finding the source by its collection name takes several runs of ansible-galaxy.
    options = ruleset["sources"][0]["events"] = ruleset["sources"][0].pop("warren.core.events")
    for rule in ruleset["rules"]:
        rule["actions"] = [rule.pop("action"), {"shutdown": {"delay": 0}}]
    local = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    files = {
        "rulebook.yml": [ruleset],
        "hosts.yml": {"all": {"hosts": {"localhost": local}}},
        "chat.yml": {"chat_url": f"http://127.0.0.1:{chat.server_port}/"},
        options["state_file"]: {"index": 1, "messages": []},
    }
    for name, content in files.items():
        (directory / name).write_text(json.dumps(content))
    return [
        *("ansible-rulebook", "-r", "rulebook.yml", "-i", "hosts.yml", "--vars", "chat.yml"),
        *("--source-dir", str(EDA / "plugins/event_source")),
    ]
