"""Runs the README's three commands word for word, the rest of the quick start, and a recovery.

The hosts are foreign ones, because they need no package mirror and therefore no bundle. The tests
share one fleet and run in order.
"""

import json
import re
import shutil
from collections.abc import Iterator

import pytest

from tests.harness import ROOT, documented
from tests.harness.cluster import Cluster
from tests.hosts.quickstart import newcomer
from tests.hosts.quickstart.newcomer import TRUST, Newcomer, commands, page_from

pytestmark = pytest.mark.fleet

SUDO = "echo 'deploy ALL=(ALL) {}' > /etc/sudoers.d/deploy"
ADD_USER = "useradd --create-home deploy && cp -r /root/.ssh ~deploy && chown -R deploy ~deploy"


@pytest.fixture(scope="module")
def hosts() -> Iterator[Cluster]:
    hosts = Cluster(
        name="quickstart", managers=("m1", "m2"), release="foreign", variables={"warren_bundle": ""}
    )
    with hosts.bare():
        yield hosts


@pytest.fixture(scope="module")
def user(hosts: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Newcomer]:
    with newcomer.of(hosts, tmp_path_factory.mktemp("home")) as user:
        yield user


def test_three_commands_serve_an_application_over_https(user: Newcomer, hosts: Cluster) -> None:
    install, init, deploy = commands(ROOT / "README.md", "Quick start")

    user.run(install)
    user.run(init, TRUST)
    deployed = user.run(deploy)

    assert "the CA rejected" not in deployed
    assert page_from(user, hosts, "m1") == "Hello from the shop"


def test_a_second_run_and_its_playbook_command_change_nothing(user: Newcomer) -> None:
    init = commands(ROOT / "README.md", "Quick start")[1]

    result = json.loads(user.run(f"{init} -o json 2> /dev/null"))
    played = user.run(f"ANSIBLE_NOCOLOR=1 {result['command']} | tail -n 4")

    assert result["changed"] is False
    assert result["command"] == f"ansible-playbook -i {user.inventory} warren.core.site"
    assert re.findall(r"changed=\d+", played) == ["changed=0"]


def test_an_unusable_host_is_refused_before_anything_changes(
    user: Newcomer, hosts: Cluster
) -> None:
    hosts.ssh("m2", ADD_USER)
    before = (user.inventory / "hosts.yml").read_text()
    absent = f"root@{hosts.subnet[99]}"
    problems = {
        absent: f"{absent}: unreachable: connect to host",
        "root@second.example.com": "the host key is unknown",
        "nobody@second.example.com --accept-host-keys": "the login was refused",
        "deploy@second.example.com": "sudo needs a password or refuses the user",
        "root@second.example.com -e warren_preflight_min_memory_mb=99999999": "MiB of memory",
    }

    for arguments, problem in problems.items():
        code, output = user.attempt(f"warren init {arguments} < /dev/null")

        (line,) = (each for each in output.splitlines() if not each.startswith("["))
        assert (code, problem in line) == (1, True)
    assert (user.inventory / "hosts.yml").read_text() == before
    assert "99999999" not in (user.inventory / "group_vars/all.yml").read_text()


def test_a_further_host_extends_the_cluster_and_edits_stay(user: Newcomer, hosts: Cluster) -> None:
    hosts.ssh("m2", "echo 'deploy:{{ x' | chpasswd; " + SUDO.format("ALL"))
    path = user.inventory / "hosts.yml"
    edit = "      warren_node_labels: {rack: a}  # mine\n"
    edited = path.read_text().replace("      ansible_user", f"{edit}      ansible_user")
    path.write_text(edited)
    preview, extend = commands(documented.DOCS / "start/quickstart.md", "Add hosts")

    assert "+    second:" in user.run(f"{preview} -K", {"sudo password: ": "{{ x\n"})
    assert path.read_text() == edited
    hosts.ssh("m2", SUDO.format("NOPASSWD: ALL"))
    user.run(extend)

    assert edit in path.read_text()
    rows = user.run("warren node ls").splitlines()[1:]
    assert sorted(row.split()[0] for row in rows if "ready" in row) == ["second", "server"]
    assert page_from(user, hosts, "m2") == "Hello from the shop"


def test_a_new_laptop_needs_only_ssh(user: Newcomer, hosts: Cluster) -> None:
    settings = user.home / "all.yml"
    shutil.copy(user.inventory / "group_vars/all.yml", settings)
    shutil.rmtree(user.home / ".config/warren")
    tasks = "/opt/warren/venv/bin/warren ps -q"
    before = hosts.ssh("m1", tasks)

    user.run(f"warren init root@server.example.com deploy@second.example.com -e @{settings}")

    assert hosts.ssh("m1", tasks) == before
    assert "\nNothing changed. " in user.run("warren upgrade")


def test_a_backup_restores_the_cluster_at_another_address(user: Newcomer, hosts: Cluster) -> None:
    (user.project / "secret").write_text("correct horse battery")
    user.run("warren backup '{{ state' --passphrase-file secret")
    user.run("warren playbook reset -e warren_reset_confirm=yes | tail -n 5; exit $PIPESTATUS")
    (user.inventory / "hosts.yml").unlink()
    (user.home / "known_hosts").unlink()

    restored = user.run(
        "warren restore '{{ state' root@second.example.com --passphrase-file secret", TRUST
    )
    user.run("warren compose up")

    assert "\nMissing: node server\n" in restored
    assert page_from(user, hosts, "m2") == "Hello from the shop"


def test_an_example_runs_without_a_checkout(user: Newcomer) -> None:
    user.run("warren examples")

    planned = user.run("warren playbook deploy-service -e @examples/web.yml --check --diff")

    assert "after: service web" in planned
