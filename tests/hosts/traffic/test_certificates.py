"""Tests that no request fails at 500 requests a second while certificates are rotated or
revoked.
"""

import time
from collections.abc import Callable
from datetime import timedelta
from subprocess import CompletedProcess

import pytest
from warren.client import contexts, issuing
from warren.client.client import Client, connect
from warren.model.accesses import AccessRole
from warren.model.errors import PermissionDenied

from tests.harness.shared import FLEET
from tests.hosts.support.web_load import Loaded, all_nodes, image, loaded, web

Playbook = Callable[..., CompletedProcess[str]]
LOADED_FOR = 3.0
"""The seconds of load before and after the change."""


def test_the_ca_is_replaced(loaded: Loaded, client: Client, playbook: Playbook) -> None:
    before = client.get_cluster().ca_digest

    with loaded() as report:
        played = playbook("rotate-ca.yml", "-e", "warren_ca_overlap=0s")

    assert played.returncode == 0, played.stdout
    assert report.failures == [], report
    with connect(context=FLEET) as renewed:
        assert renewed.get_cluster().ca_digest != before
        client.go_on_with(renewed.connection)  # the old certificate no longer works


def test_an_operator_credential_is_revoked(loaded: Loaded, client: Client) -> None:
    anna = issuing.issue(client, "anna", role=AccessRole.OPERATOR, valid=timedelta(days=1))
    contexts.save("anna", anna)

    with loaded() as report, connect(context="anna") as former:
        former.get_cluster()
        time.sleep(LOADED_FOR)
        revoked = client.revoke_access("anna").revoked
        with pytest.raises(PermissionDenied, match="the credential of anna was revoked"):
            former.get_cluster()
        time.sleep(LOADED_FOR)

    contexts.remove("anna")
    assert revoked == 1
    assert report.failures == [], report
