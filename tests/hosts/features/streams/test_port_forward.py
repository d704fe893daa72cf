"""Forwards a port that a task has only on its loopback, through a follower."""

import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.client import contexts, issuing
from warren.client.client import Client
from warren.model.accesses import AccessRole

from tests.harness import shared
from tests.hosts.support.sidecars import deploy, shell

NAME = "forwarded"
CONNECTIONS = 40
# The first server replies only after the end of its input. The second one is on all addresses.
SERVERS = (
    "trap exit TERM; busybox mkdir /www; echo $PAGE > /www/index.html; "
    "busybox httpd -p 127.0.0.1:8080 -h /www; busybox nc -ll -p 7000 -e busybox wc -c & wait"
)


def exchange(port: int, data: bytes) -> bytes:
    with socket.create_connection(("127.0.0.1", port), timeout=120) as connection:
        connection.sendall(data)
        connection.shutdown(socket.SHUT_WR)
        return b"".join(iter(lambda: connection.recv(65536), b""))


def page(port: int) -> str:
    return exchange(port, b"GET / HTTP/1.0\r\n\r\n").split()[-1].decode()


def test_it_reaches_only_the_task_and_follows_it_until_a_revocation(
    client: Client, addresses: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def deploy_page(text: str) -> None:
        check = {"tcp": {"port": 7000}, "interval": "1s", "start_period": "1m"}
        keys = {"env": {"PAGE": text}, "health": check, "update": {"monitor": "0s"}}
        deploy(client, {"name": NAME, **shell(SERVERS), **keys})

    leader = client.get_cluster().leader
    follower = next(name for name in ("m1", "m2") if name != leader)
    issued = issuing.issue(client, NAME, role=AccessRole.OPERATOR, valid=timedelta(hours=1))
    monkeypatch.setenv("WARREN_CONFIG_DIR", str(tmp_path))
    monkeypatch.setenv("WARREN_CONTEXT", NAME)
    # Without `renew_at`, the context does not learn the other endpoints.
    contexts.save(NAME, replace(issued, endpoints=(f"{addresses[follower]}:7443",), renew_at=""))
    with ExitStack() as stack, ThreadPoolExecutor(CONNECTIONS) as pool:
        stack.callback(client.delete_service, NAME)
        deploy_page("one")
        command, pipe = ("warren", "port-forward", NAME, ":8080", ":7000", ":22"), subprocess.PIPE
        process = stack.enter_context(
            subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True)
        )
        stack.callback(process.kill)
        lines = [process.stdout.readline() for _ in range(3)]
        web, counter, ssh = (int(line.split()[1].rpartition(":")[2]) for line in lines)

        assert list(pool.map(page, [web] * CONNECTIONS)) == ["one"] * CONNECTIONS
        assert int(exchange(counter, bytes(20_000_000))) == 20_000_000
        with pytest.raises(ConnectionResetError):  # The node listens on this port.
            exchange(ssh, b"")
        assert "nothing listens on port 22" in process.stderr.readline()
        deploy_page("two")
        assert page(web) == "two"
        journal = shared.on_host(leader, "journalctl -u warren-manager -g 'connects to port'")
        assert f"{NAME} connects to port 7000 in {NAME}.1" in journal

        client.revoke_access(NAME)

        assert process.wait(timeout=60) == 1
        assert f"the credential of {NAME} was revoked" in process.stderr.read()
