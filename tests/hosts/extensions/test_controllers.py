"""Tests both example controllers: kills and pauses them, and changes the leader meanwhile."""

import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from warren.model.errors import DeadlineExceeded, Unavailable

from tests.harness import ROOT
from tests.harness.shared import on_host
from tests.harness.waiting import wait_until
from tests.hosts.support import controllers
from tests.hosts.support.controllers import (
    EXAMPLES,
    KIND,
    put,
    services,
    started,
    wait_gone,
    wait_ready,
)

PAUSING = f"""
import logging, os, runpy, signal
from warren import sdk

example = runpy.run_path({str(EXAMPLES / "website_controller.py")!r})["reconcile"]

def reconcile(site):
    if site.spec["replicas"] == 2:
        os.kill(os.getpid(), signal.SIGSTOP)
    return example(site)

logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
sdk.run("website", reconcile)
"""
"""The example, which stops itself after it has checked its lease and before it writes."""


@pytest.fixture
def environment(client, tmp_path):
    with controllers.installed(tmp_path) as made:
        yield {**made, "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg")}
    wait_until(lambda: not services(client), seconds=60)


def is_stopped(process):
    return "(stopped)" in Path(f"/proc/{process.pid}/status").read_text()


def change_leader(client):
    """Stops the leader's manager until another one leads."""
    old = client.get_cluster().leader

    def has_changed():
        try:
            return client.get_cluster().leader not in ("", old)
        except (Unavailable, DeadlineExceeded):
            return False

    on_host(old, "systemctl stop warren-manager")
    try:
        wait_until(has_changed, seconds=60)
    finally:
        on_host(old, "systemctl start warren-manager")
    wait_until(lambda: all(each.reachable for each in client.get_cluster().managers), seconds=60)


def test_a_resource_that_is_deleted_while_the_controller_is_dead_is_cleaned_up(
    client, environment, tmp_path
):
    with started(environment, tmp_path / "first.log") as first:
        put(client, "kept")
        change_leader(client)
        put(client, "doomed")
        wait_ready(client, "kept")
        wait_ready(client, "doomed")
        first.kill()

    assert client.delete_custom_resource(KIND, "doomed").removing
    assert services(client) == {"site-doomed": 1, "site-kept": 1}
    with started(environment, tmp_path / "second.log") as second:
        wait_gone(client, "doomed")

    assert (services(client), second.returncode) == ({"site-kept": 1}, 0)


def test_a_paused_copy_changes_nothing_when_it_resumes(client, environment, tmp_path):
    log = tmp_path / "paused.log"
    with started(environment, log, sys.executable, "-c", PAUSING) as paused:
        put(client, "shop")
        wait_ready(client, "shop")
        with started(environment, tmp_path / "standby.log"):
            wait_until(lambda: "standing by" in (tmp_path / "standby.log").read_text(), seconds=30)
            put(client, "shop", replicas=2)
            wait_until(lambda: is_stopped(paused), seconds=30)
            put(client, "shop", replicas=3)
            change_leader(client)
            wait_ready(client, "shop")
            resource = client.get_custom_resource(KIND, "shop")
            version = client.get_service("site-shop").service.version

            paused.send_signal(signal.SIGCONT)
            rejection = "website/shop: lease controller-website was lost"
            wait_until(lambda: rejection in log.read_text(), seconds=60)
            wait_until(lambda: "standing by" in log.read_text(), seconds=60)

            assert client.get_custom_resource(KIND, "shop") == resource
            assert client.get_service("site-shop").service.version == version
            assert services(client) == {"site-shop": 3}
        put(client, "shop", replicas=1)
        wait_ready(client, "shop")

        assert services(client) == {"site-shop": 1}


def test_the_rulebook_reacts_and_a_scheduled_run_catches_up(client, environment, tmp_path):
    shutil.copytree(EXAMPLES, tmp_path, dirs_exist_ok=True)
    log = tmp_path / "rulebook.log"
    rulebook = ("ansible-rulebook", "-r", "rulebook.yml", "-i", "localhost.yml")
    with started(environment, log, *rulebook) as process:
        position = tmp_path / "website-events.json"
        wait_until(lambda: position.exists() or process.poll() is not None, seconds=90)
        assert process.returncode is None
        put(client, "old")
        wait_ready(client, "old", seconds=90)
        wait_until(lambda: "PLAY RECAP" in log.read_text(), seconds=30)
    client.delete_custom_resource(KIND, "old")
    put(client, "new", replicas=2)

    done = subprocess.run(
        ("ansible-playbook", "-i", "localhost.yml", "reconcile.yml"),
        cwd=tmp_path,
        env=environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
    )

    assert done.returncode == 0, done.stdout + done.stderr
    resources = client.list_custom_resources(KIND)
    assert [(each.spec.name, each.is_ready) for each in resources] == [("new", True)]
    assert services(client) == {"site-new": 2}
    assert log.read_text().count("PLAY RECAP") == 1
