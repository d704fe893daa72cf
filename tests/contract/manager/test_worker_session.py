"""Checks how a real worker connects to a real manager."""

from warren.api import channels

from tests.contract.support.manager_processes import DEADLINE, Host, form_cluster, hosts
from tests.contract.support.worker_threads import a_worker
from tests.harness.waiting import wait_until


def test_a_worker_opens_its_session_with_the_small_receive_window(monkeypatch, tmp_path):
    opened, for_session = [], channels.for_session

    def observed(address, credentials):
        opened.append(address)
        return for_session(address, credentials)

    monkeypatch.setattr(channels, "for_session", observed)

    with hosts(tmp_path, 1) as made:
        manager = form_cluster(made)
        with a_worker(Host(tmp_path, 2), manager):
            wait_until(lambda: opened, seconds=DEADLINE)

    assert opened[0] == f"{manager.address}:{manager.spec.api_port}"
