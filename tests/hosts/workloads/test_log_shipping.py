"""Runs the rsyslog recipe of docs/monitor/log-shipping.md on Debian 13 (w1) and 12 (w2)."""

import json
import shlex
import shutil
from datetime import timedelta

import pytest
import yaml
from warren.client.waits import wait_service, wait_service_gone

from tests.harness import debs
from tests.harness.commands import changed_hosts, run
from tests.harness.fleet import fleets
from tests.harness.shared import FLEET, REGISTRY, on_host
from tests.harness.waiting import wait_until

MINUTE = timedelta(minutes=1)
RELEASES = {"w1": "trixie", "w2": "bookworm"}
WARREN = ("warren", "--context", FLEET)
RECIPE = "examples/log-shipping/ship-logs.yml"
LONG_LINES = 1400
"""The number of lines of 8,000 bytes that make a log file large enough to be rotated."""
PORT = 5170
COLLECTOR = f"""
import socketserver, sys
output = open("/root/records", "ab", buffering=0)
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            output.write(line)
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer((sys.argv[1], {PORT}), Handler).serve_forever()
"""
SERVICE = {
    "name": "chatty",
    "image": f"{REGISTRY}/hello:1",
    "command": ["busybox", "sh", "-c", "echo started; until [ -e /dev/shm/exit ]; do busybox "
                "sleep 0.2; done; busybox rm /dev/shm/exit; exit 1"],
    "replicas": 2,
    "env": {"TOKEN": "hunter2"},
    "labels": {"team": 'check"out'},
    "placement": {"constraints": ["node.role != manager"], "max_per_node": 1},
    "stop_grace_period": "0s",
    "sidecars": [{
        "name": "helper",
        "image": f"{REGISTRY}/hello:1",
        "command": ["busybox", "sh", "-c", "echo helping >&2; exec busybox sleep 9999"],
    }],
}  # fmt: skip


@pytest.fixture
def records(addresses):
    """Runs a collector on m1, and yields a function that returns the test service's lines."""
    path = fleets.existing(FLEET).host("m1").root / "root/records"
    path.write_text("")
    program = f"python3 -c {shlex.quote(COLLECTOR)} {addresses['m1']}"
    on_host("m1", f"systemd-run --collect --unit log-collector {program}")
    found, offset, begun = [], 0, {}

    def read():
        nonlocal offset
        with path.open("rb") as file:
            file.seek(offset)
            lines = [line for line in file if line.endswith(b"\n")]
        offset += sum(map(len, lines))
        for record in (each for each in map(json.loads, lines) if "/chatty-" in each["file"]):
            record["message"] = begun.pop(record["file"], "") + record["message"]
            if record["partial"]:
                begun[record["file"]] = record["message"]
            else:
                found.append(record)
        return found

    yield read
    on_host("m1", "systemctl stop log-collector; rm records")


@pytest.fixture
def recipe(addresses, playbook):
    """Yields a function that runs the recipe. The hosts have no package mirror."""
    for host, release in RELEASES.items():
        root = fleets.existing(FLEET).host(host).root
        shutil.copytree(debs.fetched("rsyslog", release), root / "root/rsyslog", dirs_exist_ok=True)
        on_host(host, "DEBIAN_FRONTEND=noninteractive dpkg -iE rsyslog/*.deb")
    collector = f"log_host={addresses['m1']} log_port={PORT}"

    def call():
        done = playbook(RECIPE, "--limit", "w1,w2", "-e", collector)
        assert done.returncode == 0, done.stdout + done.stderr
        return changed_hosts(done.stdout)

    yield call
    for host in RELEASES:
        on_host(host, "systemctl stop syslog.socket rsyslog; dpkg --purge rsyslog")
        on_host(host, "rm -rf rsyslog /{etc/rsyslog.d,var/spool/rsyslog,usr/local/bin/warren-log*}")


@pytest.fixture
def service(client, tmp_path):
    path = tmp_path / "chatty.yml"
    path.write_text(yaml.safe_dump(SERVICE))
    yield str(path)
    client.delete_service("chatty")
    wait_service_gone(client, "chatty", timeout=MINUTE)


def test_every_line_arrives_once_with_its_metadata(client, records, recipe, service):
    def received(message):
        return sorted((r for r in records() if r["message"] == message), key=lambda r: r["node"])

    def in_tasks(script):
        for slot in (1, 2):
            command = ("busybox", "sh", "-c", f"({script}) > /proc/1/fd/1")
            assert client.execute(f"chatty.{slot}", command, timeout=MINUTE).exit_code == 0

    def wait_for(message, count=2):
        wait_until(lambda: len(received(message)) >= count, seconds=60)
        return received(message)

    recipe()
    run(*WARREN, "apply", "-f", service, "--detach")
    tasks = wait_service(client, "chatty", timeout=MINUTE, stable_for=timedelta()).tasks

    first = wait_for("started")
    assert [(r["service"], r["node"], r["labels"], r["stream"]) for r in first] == [
        ("chatty", node, SERVICE["labels"], "stdout") for node in RELEASES
    ]
    assert {(r["task"], r["task_id"]) for r in first} == {(t.name, t.id) for t in tasks}
    assert {(r["container"], r["stream"]) for r in wait_for("helping")} == {("helper", "stderr")}

    long_lines = f"busybox seq {LONG_LINES} | busybox xargs busybox printf '%08000d\\n'"
    in_tasks(f"{long_lines}; printf rota")  # The rotation splits this line.
    for record in first:
        rotated = f"ls {record['file']}*"
        wait_until(lambda r=record, c=rotated: ".log.1" in on_host(r["node"], c), seconds=60)
    in_tasks("echo ted")
    wait_for("rotated")
    wait_for(f"{LONG_LINES:08000}")

    run(*WARREN, "service", "update", "chatty", "--label", "team=search", "--detach")
    for host in RELEASES:
        on_host(host, "systemctl stop syslog.socket rsyslog")
    in_tasks("echo unattended")
    for host in RELEASES:
        on_host(host, "systemctl start rsyslog")
    wait_for("unattended")
    in_tasks("busybox touch /dev/shm/exit")
    again = [r for r in wait_for("started", 4) if r["file"].endswith("/1.log")]
    assert [r["labels"] for r in again] == [{"team": "search"}] * 2

    lines = [(r["file"], r["message"]) for r in records()]
    assert len(lines) == len(set(lines)) == 2 * (LONG_LINES + 5)
    assert "hunter2" not in json.dumps(records())
    assert "unattended" in run(*WARREN, "logs", "chatty", "--tail", "3").stdout
    assert recipe() == {"w1": 0, "w2": 0}
