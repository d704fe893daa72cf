"""Runs the example in docs/security/identities.md through renewals, a new CA, restarts and a
reboot.
"""

import re

import pytest
from warren.client.client import connect
from warren.model.secrets import ConfigSpec

from tests.harness import documented
from tests.harness.shared import FLEET, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support import identities
from tests.hosts.support.service_mesh import deployed, on_node, ready_tasks
from tests.hosts.support.tasks import run_in_task, wait_connected

SERVER, CLIENT, STRANGER = "orders-db", "orders", "orders-stranger"
WHO = "psql -Atc 'SELECT client_dn FROM pg_stat_ssl WHERE pid = pg_backend_pid()' 2>&1"
FILES = "/run/warren/identity"


@pytest.fixture(scope="module", autouse=True)
def example():
    server, orders = documented.services_in("security/identities.md")
    (rules,) = re.findall(
        r"```text\n(.*?)```", (documented.DOCS / "security/identities.md").read_text(), re.S
    )
    server |= identities.like_official_postgres() | {"placement": on_node("w1")}
    orders |= identities.a_postgres_client() | {"placement": on_node("w2")}
    stranger = orders | {"name": STRANGER, "user": "postgres", "security": {"hardened": True}}
    with connect(context=FLEET) as client:
        client.apply_config(ConfigSpec(name="orders-hba"), (), rules.encode())
        try:
            with deployed(client, server, orders, stranger):
                yield
        finally:
            client.delete_config("orders-hba")


def logs_in(client):
    return f"CN={CLIENT}" in run_in_task(client, CLIENT, WHO).replace("/", ",").split(",")


def test_only_the_named_service_logs_in(client):
    assert logs_in(client), run_in_task(client, CLIENT, WHO)
    assert "certificate authentication failed" in run_in_task(client, STRANGER, WHO)


def test_the_key_is_private_and_only_in_memory(client):
    def access(service):
        return run_in_task(client, service, f"busybox stat -Lc '%a %u' {FILES}/key.pem")

    line = run_in_task(client, SERVER, f"busybox sed -n 3p {FILES}/key.pem")
    places = on_host("w1", f"grep -rlsF -- '{line}' /run/warren /var/lib/warren /var/log || true")

    assert [access(each) for each in (SERVER, CLIENT, STRANGER)] == ["640 0", "600 70", "600 70"]
    assert places.split()
    assert all(place.startswith("/run/warren/tasks/") for place in places.split())


def test_logins_work_after_renewals_and_a_new_ca_without_a_restart(client):
    before = ready_tasks(client, SERVER)
    old_ca = run_in_task(client, CLIENT, f"cat {FILES}/ca.pem")

    with identities.short_lifetime(client):
        identities.wait_renewals(2, w1=f"{SERVER}.1", w2=f"{CLIENT}.1")
        identities.rotate_identity_ca()

    assert old_ca not in run_in_task(client, CLIENT, f"cat {FILES}/ca.pem")
    assert logs_in(client)
    assert ready_tasks(client, SERVER) == before


def test_without_managers_an_agent_keeps_certificates_and_a_rebooted_host_waits(client, fleet):
    (server,), (orders,) = ready_tasks(client, SERVER), ready_tasks(client, CLIENT)
    # The previous test may have left a certificate with a short lifetime.
    wait_until(lambda: identities.lasts_for_days("w1", server.name), seconds=30)
    expires_at = identities.expiry("w1", server.name)
    waiting = "waiting for an identity certificate: no manager is reachable"

    with identities.stopped_managers(client):
        on_host("w1", "systemctl restart warren-worker")
        on_host("w2", "sync")
        fleet("kill", "w2")
        fleet("start", "w2")
        wait_until(lambda: identities.has_logged("w2", orders.id, waiting), seconds=60)
        assert identities.expiry("w1", server.name) == expires_at

    wait_until(lambda: identities.expiry("w2", orders.name), seconds=90)
    wait_connected(client, SERVER)
    wait_until(lambda: ready_tasks(client, CLIENT), seconds=60)
    wait_until(lambda: logs_in(client), seconds=30)
    assert identities.expiry("w1", server.name) == expires_at
