"""Tests changes to a declaration, with `warren logs -f` running and a port published."""

import json
import os
import subprocess

import pytest

from tests.harness.shared import FLEET, REGISTRY
from tests.harness.waiting import wait_until
from tests.harness.web import get

PORT = 8093
ENVIRONMENT = {**os.environ, "WARREN_CONTEXT": FLEET}


@pytest.fixture
def apply():
    """Applies services as their owner, with `--prune`. They are removed afterwards."""

    def run(services, *flags):
        done = subprocess.run(
            ["warren", "apply", "-f", "-", "--owner", "applies", "--prune", *flags],
            input=json.dumps({"services": services}),
            env=ENVIRONMENT,
            capture_output=True,
            text=True,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout + done.stderr

    yield run
    run({}, "--allow-empty")


def answer(address):
    try:
        return get(address, PORT)
    except OSError:
        return ""


def test_a_port_follows_a_rename_and_is_removed_by_prune_keys(apply, addresses):
    port = {"ports": [{"target": 8080, "published": PORT}]}
    old, new = ({"image": f"{REGISTRY}/hello:{n}", "stop_grace_period": "1s"} for n in (1, 2))
    apply({"applied-shop": {**old, **port}})

    apply({"applied-store": {**new, **port}})
    renamed = answer(addresses["m1"])
    warned = apply({"applied-store": new})
    apply({"applied-store": new}, "--prune-keys")

    assert "version 2" in renamed
    assert "no longer declared but still set: ports" in warned
    wait_until(lambda: not answer(addresses["m1"]), seconds=10)


def test_a_log_is_followed_over_a_rollout_until_the_service_is_removed(apply, tmp_path):
    def tick(version):
        command = ["/bin/busybox", "sh", "-c", f"echo v={version}; exec busybox sleep 999"]
        service = {"image": f"{REGISTRY}/hello:1", "init": True, "command": command}
        return {"applied-tick": {**service, "update": {"monitor": "0s"}}}

    apply(tick("a"))
    output = tmp_path / "output"
    words = ["warren", "logs", "-f", "applied-tick"]
    with output.open("w") as file, subprocess.Popen(words, env=ENVIRONMENT, stdout=file) as logs:
        try:
            wait_until(output.read_text, seconds=30)
            apply(tick("b"))
            apply({}, "--allow-empty")
            code = logs.wait(timeout=60)
        finally:
            logs.kill()

    assert (code, output.read_text()) == (0, "v=a\napplied-tick.1 r2 | v=b\n")
