"""Tests site.yml in an AWX job, which has a cluster credential but no home directory."""

import json
import sys
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import yaml
from warren.pki import certificates

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Play

ALMOST_OVER = timedelta(days=360)
"""An age at which a stored operator certificate would be renewed. This one is stored in AWX."""


@pytest.fixture
def cluster(start_manager: Callable[[], InMemoryManager]) -> InMemoryManager:
    """Provides the cluster demo, which uses TLS."""
    return start_manager()


@pytest.fixture
def job(environment: dict[str, str], cluster: InMemoryManager, tmp_path: Path) -> dict[str, str]:
    """Returns what the credential type in docs/install/cluster.md injects for the cluster demo."""
    key = certificates.new_key()
    certificate = certificates.sign_operator(
        cluster.authority,
        certificates.signing_request(key, "awx"),
        name="awx",
        now=datetime.now(UTC) - ALMOST_OVER,
    )
    files = {
        "WARREN_CA_CERT": cluster.authority.certificate,
        "WARREN_CLIENT_CERT": certificate,
        "WARREN_CLIENT_KEY": str(key),
    }
    for variable, content in files.items():
        path = tmp_path / variable
        path.write_text(content)
        environment[variable] = str(path)
    del environment["WARREN_CONFIG_DIR"]
    environment["WARREN_ENDPOINTS"] = cluster.listen_tls()
    environment["HOME"] = str(tmp_path / "away")
    environment["ANSIBLE_REMOTE_TEMP"] = str(tmp_path / "remote")
    return environment


@pytest.fixture
def play_of_site(tmp_path: Path) -> str:
    """Writes the play from site.yml that needs cluster access, for a host that is a member.

    As in some inventories, all hosts become root, and localhost is listed without its connection.
    """
    member = {"cluster": "demo", "name": "m1", "roles": ["manager", "worker"]}
    play = {
        "hosts": "warren_managers",
        "gather_facts": False,
        "vars": {"ansible_facts": {"warren_host": {"member": member, "serves": True}}},
        "tasks": [{"import_role": {"name": "warren.core.cluster", "tasks_from": "exist"}}],
    }
    host = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    inventory = {
        "warren_managers": {
            "hosts": {"m1": host},
            "vars": {"warren_cluster_name": "demo", "warren_cluster_task_history": 7},
        },
        "all": {"vars": {"ansible_become": True}},
    }
    (tmp_path / "hosts.yml").write_text(json.dumps(inventory))
    (tmp_path / "play.yml").write_text(yaml.safe_dump([play]))
    return str(tmp_path / "play.yml")


def test_the_cluster_is_compared_and_no_certificate_is_asked_for(
    job: dict[str, str], playbook: Play, play_of_site: str, cluster: InMemoryManager, tmp_path: Path
) -> None:
    flags = ("-i", str(tmp_path / "hosts.yml"), "--become")

    checked = playbook(play_of_site, *flags, "--check", "--diff")
    done = playbook(play_of_site, *flags)

    assert [p.code for p in (checked, done)] == [0, 0], checked.output + done.output
    assert "+task_history: 7" in checked.output
    assert ["changed=1" in p.output for p in (checked, done)] == [True, True]
    assert "IssueOperatorCertificate" not in cluster.calls
    assert not (tmp_path / "away/.config").exists()
