"""Destroys every host of a cluster, and brings everything back with one playbook.

A Compose project has PostgreSQL, and an application with uploads, a pushed image and a certificate
from Pebble. The backups are in S3. The tests share the hosts and run in order.
"""

import shutil
import ssl
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import asdict

import pytest
import yaml
from warren.client import contexts

from tests.harness import backup_storage, receivers
from tests.harness.cluster import Cluster
from tests.harness.commands import attempt, run
from tests.harness.waiting import wait_for, wait_until
from tests.hosts.support import pebble

CLUSTER = Cluster(
    name="disaster",
    managers=("m1",),
    workers=("w1",),
    other_releases={"w1": "bookworm"},
    variables={"warren_ingress": True},
)
FILE = CLUSTER.directory / "compose.yaml"
STORAGE = CLUSTER.directory / "s3"
STATE_PASSWORD = "password-of-the-state"
DOCKERFILE = """FROM scratch
COPY busybox /bin/
CMD ["/bin/busybox", "httpd", "-f", "-p", "8000", "-h", "/uploads"]
"""
POSTGRES = """[ -s /pg/data/PG_VERSION ] || {
  initdb --auth=trust --locale=C --username=postgres
  echo 'host replication all all trust' >> /pg/data/pg_hba.conf
}
exec postgres -c jit=off -c listen_addresses='*' -c unix_socket_directories=/tmp
"""
COUNT = "psql -X -q -A -t -c 'SELECT count(*) FROM orders'"
CHECK = f"""pg_ctl --wait start -o '-c listen_addresses= -c unix_socket_directories=/tmp'
[ "$({COUNT})" = 1000 ] && pg_ctl stop
"""


def project(postgres: str) -> dict:
    def script(text: str) -> dict:
        entrypoint = ["/bin/sh", "-ec", text.replace("$", "$$")]
        common = {"image": postgres, "user": "70:70", "environment": {"PGDATA": "/pg/data"}}
        return {**common, "entrypoint": entrypoint}

    def on(node: str) -> dict:
        return {"deploy": {"placement": {"constraints": [f"node.hostname == {node}"]}}}

    nightly = {"target": "offsite", "schedule": "0 3 * * *"}
    dump = "rm -rf /pg/data; pg_basebackup -h db -D /pg/data -c fast"
    services = {
        "db": {
            **script(POSTGRES),
            **on("w1"),
            "volumes": ["pg-data:/pg"],
            "healthcheck": {"test": ["CMD", "pg_isready", "-q"], "interval": "2s"},
        },
        "dump": {**script(dump), "volumes": ["pg-base:/pg"], "x-warren": {"mode": "job"}},
        "check": {
            **script(CHECK),
            "volumes": ["pg-base:/pg:ro"],
            "x-warren": {"job": {"backoff_limit": 0}},
        },
        "web": {
            **on("m1"),
            "build": "web",
            "volumes": ["uploads:/uploads"],
            "expose": [8000],
            "x-warren": {"routes": [{"host": "shop.example", "port": 8000}]},
        },
    }
    copy = {"before": {"job": "dump"}, "copy_of": "pg-data", "restore_test": {"job": "check"}}
    volumes = {
        "pg-data": {},
        "pg-base": {"x-warren": {"backup": {**nightly, **copy}}},
        "uploads": {"x-warren": {"backup": {**nightly, "live": True}}},
    }
    return {"name": "shop", "services": services, "volumes": volumes}


@pytest.fixture(scope="module")
def monitor() -> Iterator[receivers.Receiver]:
    """An outside service, which alerts the operator when the heartbeat is missing."""
    with CLUSTER.installed(), receivers.http_receiver(CLUSTER.gateway, receivers.HTTP_PORT) as web:
        yield web


@pytest.fixture(scope="module", autouse=True)
def shop(monitor, tmp_path_factory) -> Iterator[None]:
    with ExitStack() as stack:
        bucket = stack.enter_context(backup_storage.s3(STORAGE, CLUSTER.gateway))
        ca = stack.enter_context(pebble.running(tmp_path_factory.mktemp("ca"), CLUSTER.gateway))
        ca.resolve_to(CLUSTER.address("m1"))
        (CLUSTER.directory / "root.pem").write_text(ca.root())
        state = {"repository": f"{bucket}/state", "password": STATE_PASSWORD, "keep": 5}
        CLUSTER.set_variables(
            {
                "warren_state_backup": {**state, "env": backup_storage.S3_KEYS},
                "warren_notifications": {"heartbeat_secret": "uptime"},
                "warren_notification_urls": {"uptime": monitor.url("http")},
                **{
                    f"warren_acme_{name}": asdict(ca.settings)[name]
                    for name in ("email", "directory", "ca")
                },
            }
        )
        CLUSTER.play("site.yml")
        CLUSTER.run_module(
            "warren_backup_target",
            name="offsite",
            repository=f"{bucket}/volumes",
            password=backup_storage.PASSWORD,
            env=backup_storage.S3_KEYS,
        )
        image = run("tests/harness/images/postgres/build.sh", CLUSTER.registry).stdout.strip()
        FILE.write_text(yaml.safe_dump(project(image)))
        FILE.with_name("web").mkdir(exist_ok=True)
        (FILE.with_name("web") / "Dockerfile").write_text(DOCKERFILE)
        shutil.copy(str(shutil.which("busybox")), FILE.with_name("web"))
        CLUSTER.warren("compose", "-f", FILE, "up", "-d", "--wait")
        table = "CREATE TABLE orders AS SELECT generate_series(1, 1000)"
        CLUSTER.execute("shop-db", "psql", "-c", table)
        CLUSTER.in_task("shop-web", "echo photo > /uploads/photo")
        wait_until(lambda: photo() == "200 photo", seconds=120)
        yield


def photo() -> str:
    """Returns the status and the body of a request with a verified certificate, or `000`."""
    there = ("--connect-to", f"shop.example::{CLUSTER.address('m1')}:")
    options = ("--silent", "--max-time", "2", "--cacert", CLUSTER.directory / "root.pem")
    done = attempt("curl", *options, *there, "-w", "\n%{http_code}", "https://shop.example/photo")
    body, _, status = done.stdout.rpartition("\n")
    return f"{status} {body.strip()}" if status == "200" else status


def certificate() -> str:
    connect = ("-connect", f"{CLUSTER.address('m1')}:443", "-servername", "shop.example")
    output = attempt("openssl", "s_client", *connect).stdout
    return output[output.index(ssl.PEM_HEADER) : output.index(ssl.PEM_FOOTER)]


@contextmanager
def responses() -> Iterator[set[str]]:
    """Requests the upload twice a second during the block."""
    seen, done = set(), threading.Event()

    def request() -> None:
        while not done.wait(0.5):
            seen.add(photo())

    thread = threading.Thread(target=request)
    thread.start()
    try:
        yield seen
    finally:
        done.set()
        thread.join()


def backups(volume: str) -> dict:
    return CLUSTER.warren_json("volume", "inspect", volume)["backups"]


def stored_files() -> dict:
    return {path: path.stat().st_mtime for path in STORAGE.rglob("*") if path.is_file()}


def test_site_yml_has_made_the_first_backup_and_changes_nothing_again():
    assert CLUSTER.warren_json("cluster", "info")["state_backups"]["backed_up_at"]
    assert CLUSTER.play("site.yml").count("changed=0") == len(CLUSTER.hosts)


def test_a_wrong_password_is_refused_before_it_is_installed():
    before = CLUSTER.ssh("m1", "cat /etc/warren/state-backup.json")
    wrong = {**yaml.safe_load(before), "password": "another-long-password"}

    output = CLUSTER.refusal("site.yml", "--tags", "agent", "-vvv", warren_state_backup=wrong)

    assert f"the password of repository {wrong['repository']} is wrong" in output
    assert backup_storage.S3_KEYS["AWS_SECRET_ACCESS_KEY"] not in output.split("PLAY", 1)[1]
    assert CLUSTER.ssh("m1", "cat /etc/warren/state-backup.json") == before


def test_backups_are_followed_by_their_tests_and_by_a_backup_of_the_state():
    for volume in ("shop-pg-data", "shop-uploads"):
        CLUSTER.warren("volume", "backup", volume)

    for volume in ("shop-pg-data", "shop-uploads"):
        found = wait_for(
            lambda v=volume: backups(v),
            lambda each: each["runs"][-1]["ended_at"] and each["runs"][-1]["action"] == "test",
        )
        assert (found["runs"][-1]["phase"], found["runs"][-1]["message"]) == ("succeeded", "")
    wait_for(
        lambda: CLUSTER.warren_json("cluster", "info")["state_backups"],
        lambda state: state["backed_up_at"] >= backups("shop-uploads")["backed_up_at"],
    )
    assert "test succeeded" in CLUSTER.warren("cluster", "snapshot", "--test")


def test_one_playbook_brings_everything_back_on_new_hosts(monitor):
    served = certificate()
    assert monitor.received
    for host in CLUSTER.hosts:
        CLUSTER.destroy_host(host)
    monitor.received.clear()
    contexts.remove(CLUSTER.name)
    shutil.rmtree(FILE.with_name("web"))
    CLUSTER.boot(*CLUSTER.hosts)
    stored = stored_files()

    planned = CLUSTER.play("restore.yml", "--check", warren_restore_take_over=True)
    with responses() as seen:
        output = CLUSTER.play("restore.yml")
        wait_until(lambda: photo() == "200 photo", seconds=120)

    assert "Nothing is expected to be missing." in planned
    assert [line.strip() for line in output.splitlines() if "Missing:" in line] == [
        "Missing: the take-over, without which there is no scheduled backup or heartbeat"
    ]
    assert seen <= {"000", "503", "200 photo"}
    assert certificate() == served
    wait_until(
        lambda: (
            CLUSTER.attempt("warren", "exec", "shop-db", "--", "sh", "-c", COUNT).stdout.strip()
            == "1000"
        ),
        seconds=120,
    )
    assert "backups are paused" in CLUSTER.warren(
        "volume", "backup", "shop-uploads", succeeds=False
    )
    assert stored_files() == stored
    assert monitor.received == []


def test_the_backups_and_the_heartbeat_continue_after_the_take_over(monitor):
    output = CLUSTER.play("restore.yml", warren_restore_take_over=True)

    assert "Nothing is missing." in output
    wait_until(lambda: monitor.received, seconds=30)
    CLUSTER.warren("volume", "backup", "shop-uploads")
    CLUSTER.warren("cluster", "snapshot")
    snapshots = CLUSTER.warren_json("volume", "snapshots", "shop-uploads")
    assert len(snapshots) == 2
    assert len({each["series"] for each in snapshots}) == 1
    assert "changed=1" not in CLUSTER.play("restore.yml", warren_restore_take_over=True)
