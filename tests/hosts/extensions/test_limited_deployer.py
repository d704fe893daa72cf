"""Deploys, enters and reads a stack on hosts, with a credential that is limited to it."""

import json
import os
import re
import subprocess
import sys

import pytest
from warren.client.client import connect

from tests.harness import ROOT
from tests.harness.shared import FLEET, INVENTORY, REGISTRY
from tests.harness.web import fetch

OWN, OTHER = "team", "others"
WARREN = (sys.executable, "-m", "warren.cli.main")
LIMITS = {"resources": {"limits": {"memory": "64MiB"}}}
SERVER = """
echo started; busybox mkdir /page; echo page > /page/index.html
exec busybox httpd -f -p 80 -h /page
"""
WEB = {
    "image": f"{REGISTRY}/hello:1",
    "command": ["busybox", "sh", "-c", SERVER],
    "stop_grace_period": "1s",
    **LIMITS,
}


def run(*command, env=None, code=0):
    done = subprocess.run(
        command, cwd=ROOT, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True
    )
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def deploy(service, *more, **options):
    play = ("ansible-playbook", "-i", str(INVENTORY), "deploy-service.yml")
    return run(*play, "-e", json.dumps({"service": service}), *more, **options)


@pytest.fixture(scope="module")
def team(tmp_path_factory):
    """Yields the environment of a user who has only the limited credential."""
    directory, operator = tmp_path_factory.mktemp("team"), (*WARREN, "--context", FLEET)
    file = str(directory / "issued.yml")
    run(*operator, "stack", "configure", OWN, "--quota-memory", "128MiB")
    run(*operator, "access", "issue", OWN, "--role", "deployer", "--stack", OWN, "--file", file)
    env = os.environ | {"WARREN_CONFIG_DIR": str(directory / "config"), "WARREN_CONTEXT": OWN}
    run(*WARREN, "context", "add", OWN, file, env=env)
    deploy({**WEB, "name": f"{OTHER}-web"}, env=os.environ | {"WARREN_CONTEXT": FLEET})
    deploy({**WEB, "name": f"{OWN}-web"}, env=env)
    yield env
    with connect(context=FLEET) as client:
        client.revoke_access(OWN)
        for stack in OWN, OTHER:
            client.delete_service(f"{stack}-web")
    run(*operator, "stack", "configure", OWN, "--remove")


def test_it_enters_and_reads_only_its_own_tasks(team, tmp_path):
    def commands(name):
        yield "exec", name, "--", "busybox", "cat", "/page/index.html"
        yield "logs", name
        yield "cp", f"{name}.1:/page/index.html", str(tmp_path / "page")

    executed, logs, _ = (run(*WARREN, *each, env=team) for each in commands(f"{OWN}-web"))
    denied = [run(*WARREN, *each, env=team, code=1) for each in commands(f"{OTHER}-web")]

    assert (executed, "started" in logs, (tmp_path / "page").read_text()) == (
        "page\n",
        True,
        "page\n",
    )
    assert [f"is limited to the stack {OWN}" in each for each in denied] == [True] * 3
    assert OTHER not in run(*WARREN, "service", "ls", env=team)


def test_it_forwards_a_port_only_to_its_own_tasks(team):
    command = (*WARREN, "port-forward", f"{OWN}-web", ":80")
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}

    with subprocess.Popen(command, env=team, **pipes) as process:
        try:
            address = re.search(r"127\.0\.0\.1:\d+", process.stdout.readline())[0]
            assert fetch(f"http://{address}/", timeout=20) == "page\n"
        finally:
            process.kill()

    denied = run(*WARREN, "port-forward", f"{OTHER}-web", ":80", env=team, code=1)
    assert f"cannot enter service {OTHER}-web" in denied


@pytest.mark.parametrize("mode", [(), ("--check",)])
def test_the_playbook_reports_the_quota(team, mode):
    failed = deploy({**WEB, "name": f"{OWN}-web", "replicas": 3}, *mode, env=team, code=2)

    assert f"the stack {OWN} would need 192MiB of memory, but its quota is 128MiB" in failed
