"""Measures how much one sidecar adds to the time from an apply until the task is running."""

import statistics
import time
import uuid

from tests.hosts.support.sidecars import deploy, shell
from tests.hosts.support.volumes import remove_service

ROUNDS = 7
PAUSE_SECONDS = 2.5
"""The time for which the node is left idle, in which it replaces the sandbox that a task took."""
IDLE = shell("trap exit TERM; busybox sleep 9999 & wait")
VARIANTS = {
    "no sidecar": [],
    "one sidecar": [IDLE | {"name": "idle"}],
    "one init container": [shell("true") | {"name": "prepare", "once": True}],
}


def test_the_start_of_a_task(client, capsys):
    seconds = {variant: [] for variant in VARIANTS}
    names = []
    try:
        for _ in range(ROUNDS):
            for variant, sidecars in VARIANTS.items():
                names.append(f"start-{uuid.uuid4().hex[:6]}")
                time.sleep(PAUSE_SECONDS)
                seconds[variant].append(_start(client, names[-1], sidecars))
    finally:
        for name in names:
            client.delete_service(name)
        for name in names:
            remove_service(client, name)

    base = statistics.median(seconds["no sidecar"])
    with capsys.disabled():
        for variant, each in seconds.items():
            median = statistics.median(each)
            print(
                f"\n{variant}: median {median:.3f} s ({median - base:+.3f} s), "
                f"fastest {min(each):.3f} s, slowest {max(each):.3f} s",
                end="",
            )


def _start(client, name, sidecars):
    placement = {"constraints": ["node.name == w1"]}
    began = time.monotonic()
    deploy(client, IDLE | {"name": name, "placement": placement, "sidecars": sidecars}, wait=False)
    for view in client.watch_service(name, timeout=60):
        if any(task.ready for task in view.tasks):
            return time.monotonic() - began
    raise AssertionError(f"{name} did not start")
