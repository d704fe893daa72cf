"""Revokes a credential whose commands and logs are open through a follower."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.client import contexts, issuing
from warren.client.client import Client, connect
from warren.model.accesses import AccessRole
from warren.model.errors import PermissionDenied

from tests.harness.waiting import wait_until
from tests.hosts.support.sidecars import deploy, shell
from tests.hosts.support.tasks import run_in_task

NAME = "revoked"
REASON = f"the credential of {NAME} was revoked"


def test_a_revocation_ends_commands_and_logs(
    client: Client, addresses: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def sleepers() -> int:
        return run_in_task(client, NAME, "busybox ps -o args").count("sleep 4343")

    def start(*words: str) -> subprocess.Popen[str]:
        command, pipe = (sys.executable, "-m", "warren.cli.main", *words), subprocess.PIPE
        process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True)
        stack.enter_context(process)
        stack.callback(process.kill)
        return process

    follower = next(name for name in ("m1", "m2") if name != client.get_cluster().leader)
    issued = issuing.issue(client, NAME, role=AccessRole.OPERATOR, valid=timedelta(hours=1))
    # Without `renew_at`, the context does not learn the other endpoints.
    context = replace(issued, endpoints=(f"{addresses[follower]}:7443",), renew_at="")
    monkeypatch.setenv("WARREN_CONFIG_DIR", str(tmp_path))
    monkeypatch.setenv("WARREN_CONTEXT", NAME)
    contexts.save(NAME, context)
    sleep = ("busybox", "sleep", "4343")
    with ThreadPoolExecutor() as pool, ExitStack() as stack:
        stack.callback(client.delete_service, NAME)
        deploy(client, {"name": NAME, **shell("trap exit TERM; echo up; busybox sleep 600 & wait")})
        logs, command = start("logs", "-f", NAME), start("exec", "-i", NAME, "--", *sleep)
        user = stack.enter_context(connect(context=NAME))
        unstreamed = pool.submit(user.execute, NAME, sleep, timeout=timedelta(minutes=5))
        assert logs.stdout is not None
        assert "up" in logs.stdout.readline()
        wait_until(lambda: sleepers() == 2, seconds=60)

        client.revoke_access(NAME)

        for process in (logs, command):
            assert process.wait(timeout=30) != 0
            assert REASON in process.communicate()[1]
        with pytest.raises(PermissionDenied, match=REASON):
            unstreamed.result(timeout=30)
        wait_until(lambda: sleepers() == 0, seconds=30)
