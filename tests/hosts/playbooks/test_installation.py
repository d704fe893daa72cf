"""Tests how site.yml and the roles keep the components of installed hosts up to date."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from tests.harness.cluster import Cluster
from tests.harness.commands import changed_hosts

DNS_UNIT = "/etc/systemd/system/warren-dns.service"
LIBRARIES = "/opt/warren/venv/bin/python -c 'import cel_expr_python, jsonschema_rs, jwt'"


@pytest.fixture(scope="module")
def cluster(warm: Path) -> Iterator[Cluster]:
    hosts = {"managers": ("m1",), "workers": ("w1", "w2")}
    with Cluster(name="components", **hosts, ansible_playbook=warm).installed() as cluster:
        yield cluster


def changes(output):
    """Returns what the task that installs the components has reported for the only host."""
    result = re.search(r"Install the components\] \*+\n(?:changed: .*\n((?: .*\n)+))?", output)
    return yaml.safe_load(result[1])["changes"] if result[1] else {}


def invocation(cluster, unit):
    return cluster.ssh("w1", f"systemctl show --value --property=InvocationID {unit}")


def test_an_unchanged_host_runs_one_module(cluster):
    def modules(host):
        return re.findall(r"ansible-(\S+?)\[\d+\]: Invoked", cluster.ssh(host, "journalctl --boot"))

    before = {host: len(modules(host)) for host in cluster.hosts}

    output = cluster.play("site.yml")

    assert set(changed_hosts(output).values()) == {0}
    assert {host: modules(host)[count:] for host, count in before.items()} == {
        host: ["warren.core.warren_preflight"] for host in cluster.hosts
    }


def test_a_worker_does_not_compile_libraries_when_it_starts(cluster):
    program = (
        "import os, sys, warren.worker.main, warren.drivers.wireguard.interface, cryptography.x509;"
        "files = [getattr(each, '__cached__', None) or '' for each in list(sys.modules.values())];"
        "print([each for each in files if 'site-packages' in each and not os.path.exists(each)])"
    )

    assert cluster.ssh("w1", f'/opt/warren/venv/bin/python -B -c "{program}"') == "[]"


def test_tags_select_the_drift_that_is_repaired(cluster):
    cluster.ssh("w1", f"echo '# drift' >> {DNS_UNIT}; rm /usr/local/bin/wrn")
    cluster.ssh("w1", "systemctl disable containerd")
    only_w1 = ("site.yml", "--limit", "w1")

    preview = cluster.play(*only_w1, "--check", "--diff")
    dns = cluster.play(*only_w1, "--tags", "dns")
    without_agent = cluster.play(*only_w1, "--skip-tags", "agent")
    rest = cluster.play(*only_w1, "--tags", "agent", "--skip-tags", "always")

    assert "-# drift" in preview
    assert list(map(changes, (dns, without_agent, rest))) == [
        {"dns": f"{DNS_UNIT}, restart warren-dns.service"},
        {"containerd": "enable containerd.service"},
        {"agent": "/usr/local/bin/wrn"},
    ]


def test_a_refused_configuration_restarts_nothing_until_it_is_corrected(cluster):
    cluster.ssh("w1", f"echo '# drift' >> {DNS_UNIT}")
    before = invocation(cluster, "warren-dns")

    refusal = cluster.refusal("site.yml", "--limit", "w1", warren_agent_config={"no_such_key": 1})
    after_refusal = invocation(cluster, "warren-dns")
    cluster.play("site.yml", "--limit", "w1")

    assert "no_such_key" in refusal
    assert before == after_refusal != invocation(cluster, "warren-dns")


def test_each_role_works_alone_and_agrees_with_site(cluster, tmp_path):
    roles = [
        f"warren.core.{name}" for name in ("containerd", "wireguard", "dns", "ingress", "agent")
    ]
    own = tmp_path / "own.yml"
    own.write_text(yaml.safe_dump([{"hosts": "w1", "gather_facts": False, "roles": roles}]))
    before = invocation(cluster, "warren-worker")

    assert changed_hosts(cluster.play(str(own))) == {"w1": 0}
    cluster.ssh("w1", "echo '# drift' >> /etc/warren/warren.toml")
    cluster.play(str(own))

    assert invocation(cluster, "warren-worker") != before


def test_a_worker_gets_the_libraries_of_a_manager_when_it_is_promoted(cluster):
    megabytes = int(
        cluster.ssh("w1", "du --summarize --block-size=MB /opt/warren/venv/").split("M")[0]
    )
    had_libraries = cluster.attempt(*cluster.ssh_command("w1", LIBRARIES)).returncode == 0
    everyone = ",".join(cluster.hosts)
    out = ("--out", str(cluster.inventory))

    cluster.fleet("inventory", *out, "--managers", everyone, "--workers", everyone)
    cluster.play("site.yml")

    assert (megabytes < 100, had_libraries) == (True, False)
    cluster.ssh("w1", LIBRARIES)
    with cluster.client() as client:
        assert [each.reachable for each in client.get_cluster().managers] == [True] * 3


def test_managers_restart_only_while_the_quorum_can_spare_them(cluster):
    """The previous test has made all hosts managers."""

    def invocations():
        show = "systemctl show --value --property=InvocationID warren-manager"
        return {cluster.ssh(host, show) for host in ("m1", "w1")}

    before = invocations()
    cluster.ssh("w2", "systemctl stop warren-manager")

    refusal = cluster.refusal("site.yml", "--limit", "m1,w1", warren_agent_log_level="debug")
    after_refusal = invocations()
    cluster.play("site.yml", warren_agent_log_level="debug")

    assert "would lose its quorum while w2 cannot be reached" in refusal
    assert (after_refusal, invocations() & before) == (before, set())
