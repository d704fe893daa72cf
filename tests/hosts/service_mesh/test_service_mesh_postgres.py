"""Tests PostgreSQL behind a proxy: it still asks for its password, and a session lasts."""

import pytest
from warren.client.client import connect

from tests.harness.shared import FLEET
from tests.harness.waiting import wait_until
from tests.hosts.support import identities
from tests.hosts.support.proxy_processes import proxy_pids
from tests.hosts.support.service_mesh import a_callee, deployed, on_node, ready_tasks
from tests.hosts.support.tasks import restart_worker, run_in_task

SERVER, CLIENT = "mesh-db", "mesh-psql"
NODES = {"w1": f"{SERVER}.1", "w2": f"{CLIENT}.1"}
PASSWORD = "only-for-this-test"


@pytest.fixture(scope="module", autouse=True)
def services():
    server = identities.like_official_postgres() | {
        "name": SERVER,
        "args": ["postgres"],
        "env": {"POSTGRES_USER": "app", "POSTGRES_PASSWORD": PASSWORD},
        "ports": [{"target": 5432}],
        "health": {"tcp": {"port": 5432}, "interval": "1s", "start_period": "1m"},
        "allow_from": [CLIENT],
        "proxy": True,
        "mtls": "strict",
        "placement": on_node("w1"),
    }
    psql = identities.a_postgres_client() | {
        "name": CLIENT,
        "env": {"PGHOST": SERVER, "PGUSER": "app"},
        "proxy": True,
        "placement": on_node("w2"),
    }
    with connect(context=FLEET) as client, deployed(client, psql, server):
        yield


class Session:
    """One psql process in the client's task, which reads its queries from a growing file."""

    def __init__(self, client):
        self._client, self._queries = client, 0
        psql = f"PGPASSWORD={PASSWORD} psql -At"
        command = f": > /tmp/in; (busybox tail -n +1 -f /tmp/in | {psql}) > /tmp/out 2>&1 &"
        run_in_task(client, CLIENT, command)

    def backend(self):
        """Returns the PID of the session's server process, or the error that psql printed."""
        self._queries += 1
        run_in_task(self._client, CLIENT, "echo 'SELECT pg_backend_pid();' >> /tmp/in")
        wait_until(lambda: len(self._answers()) >= self._queries, seconds=30)
        return " ".join(self._answers()[self._queries - 1 :])

    def _answers(self):
        return run_in_task(self._client, CLIENT, "cat /tmp/out").splitlines()


def test_the_server_still_asks_for_its_password(client):
    def address(service, options):
        query = "SELECT coalesce(host(inet_client_addr()), 'none')"
        return run_in_task(client, service, f'{options} psql -wAt -U app -c "{query}" 2>&1')

    assert address(SERVER, "PGHOST=127.0.0.1") == "127.0.0.1"
    assert "no password supplied" in address(CLIENT, "")
    assert address(CLIENT, f"PGPASSWORD={PASSWORD}") == "10.88.0.0"


def test_a_session_lasts_through_renewals_a_new_callee_agent_restarts_and_new_cas(client, playbook):
    (task,) = ready_tasks(client, CLIENT)
    session = Session(client)
    backend = session.backend()
    assert backend.isdecimal()

    with identities.short_lifetime(client):
        identities.wait_renewals(3, **NODES)
    assert session.backend() == backend

    before = proxy_pids("w2", task)
    with deployed(client, a_callee("mesh-late", CLIENT, placement=on_node("w1"))):
        answer = run_in_task(client, CLIENT, "busybox wget -qO- http://mesh-late:8080/")
        assert f'"caller": "{CLIENT}"' in answer
        assert set(proxy_pids("w2", task)) > set(before)
    assert session.backend() == backend

    for service in (SERVER, CLIENT):
        restart_worker(client, service)
    assert session.backend() == backend

    old_ca = identities.ca_certificates()
    rotated = playbook("rotate-ca.yml", "-e", "warren_ca_kind=identity")
    assert rotated.returncode == 0, rotated.stdout
    assert old_ca not in identities.ca_certificates()
    assert session.backend() == backend
    assert run_in_task(client, CLIENT, f"PGPASSWORD={PASSWORD} psql -Atc 'SELECT 1'") == "1"
