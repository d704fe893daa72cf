"""Tests that a rollout continues when its playbook is killed, and that a second run attaches to
it.
"""

import json
import os
import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

from warren.client.client import Client
from warren.model import manifest
from warren.model.rollouts import RolloutState

from tests.harness import ROOT
from tests.harness.commands import changed_hosts
from tests.harness.shared import FLEET, INVENTORY, REGISTRY
from tests.harness.waiting import wait_until
from tests.hosts.support.rollouts import versions
from tests.hosts.support.web_load import SPEC, WEB, Loaded, all_nodes, loaded, web

Playbook = Callable[..., subprocess.CompletedProcess[str]]
MONITOR = "8s"
"""The monitor period. Four batches take long enough that even a slow second run finds the rollout
in progress.
"""


def test_a_second_run_attaches_to_the_rollout_of_a_killed_one(
    loaded: Loaded, client: Client, playbook: Playbook, tmp_path: Path
) -> None:
    service = {
        **manifest.service_to_dict(SPEC),
        "image": f"{REGISTRY}/web:2",
        "update": {"monitor": MONITOR},
    }
    file = tmp_path / "web.json"
    file.write_text(json.dumps({"service": service}))

    with loaded() as report:
        job = started("deploy-service.yml", "-e", f"@{file}")
        wait_until(lambda: client.list_rollouts(WEB, live=True), seconds=60)
        kill(job)
        begun = client.get_rollout(WEB).rollout
        again = playbook("deploy-service.yml", "-e", f"@{file}")

    assert begun.state is RolloutState.RUNNING
    assert again.returncode == 0, again.stdout
    assert changed_hosts(again.stdout) == {"localhost": 0}
    history = client.get_history(WEB).rollouts
    assert [(each.id, each.state) for each in history] == [(begun.id, RolloutState.COMPLETE)]
    assert report.failures == [], report


def started(*arguments: str) -> "subprocess.Popen[bytes]":
    """Starts a playbook in the background."""
    return subprocess.Popen(
        ["ansible-playbook", "-i", str(INVENTORY), *arguments],
        cwd=ROOT,
        env={**os.environ, "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"), "WARREN_CONTEXT": FLEET},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )


def kill(job: "subprocess.Popen[bytes]") -> None:
    """Kills the playbook and all its descendants.

    Each Ansible worker has its own session, so signaling the process group would leave the waiting
    module running.
    """
    for pid in [job.pid, *descendants(job.pid)]:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    job.wait()


def descendants(pid: int) -> Iterator[int]:
    for thread in Path(f"/proc/{pid}/task").glob("*/children"):
        with suppress(FileNotFoundError, ProcessLookupError):
            for child in thread.read_text().split():
                yield int(child)
                yield from descendants(int(child))
