"""Tests the control node's side of `warren_component` and `warren_install` in real playbooks."""

import hashlib
import json
import subprocess
import sys

import pytest
from ansible_collections.warren.core.plugins.module_utils.host import runtimes

HOST = {"runtime": runtimes.describe("system", "trixie"), "architecture": "amd64"}
LOCAL = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
VARIABLES = {
    "ansible_facts": {"warren_host": HOST},
    "warren_bundle": "",
    "warren_bundle_host_dir": "/opt/warren/bundle",
}


@pytest.fixture
def run(playbook, tmp_path):
    """Runs tasks on a host that cannot be reached, after describing these steps."""

    def run(steps, *tasks, options=()):
        describe = {"warren.core.warren_component": {"name": "own", "steps": steps}}
        show = {
            "ansible.builtin.copy": {"content": "{{ own.steps }}", "dest": str(tmp_path / "out")}
        }
        on_control_node = {"delegate_to": "localhost", "vars": LOCAL}
        listed = [{**describe, "register": "own"}, {**show, **on_control_node}, *tasks]
        play = {"hosts": "w1", "gather_facts": False, "tasks": listed}
        (tmp_path / "play.yml").write_text(json.dumps([play]))
        extra = json.dumps({**VARIABLES, "ansible_ssh_executable": "/bin/false"})
        return playbook(str(tmp_path / "play.yml"), "-i", "w1,", "-e", extra, *options)

    return run


def test_groups_pass_their_options_on_and_conditions_omit_steps(run, tmp_path):
    files = {"file": ["/a", "/b"], "content": "{% raw %}{{ 1 }}{% endraw %}"}
    steps = [{"restart": "x", "steps": [files, {"absent": "/c", "when": "{{ 1 > 2 }}"}]}]

    played = run(steps)

    assert played.code == 0, played.output
    assert json.loads((tmp_path / "out").read_text()) == [
        {"kind": "file", "file": path, "content": "{{ 1 }}", "restart": "x"}
        for path in ("/a", "/b")
    ]


def test_a_misspelled_option_is_refused(run):
    assert "file has no option restarts" in run([{"file": "/a", "restarts": "x"}]).output


@pytest.mark.parametrize(("current", "connects"), [("{{ own.digest }}", False), ("other", True)])
def test_only_a_host_that_is_not_current_is_contacted(run, current, connects):
    install = {"components": ["{{ own }}", None], "current": [current]}

    played = run([{"absent": "/a"}], {"warren.core.warren_install": install})

    assert bool(played.code) == connects, played.output


def test_a_file_from_the_vault_is_decrypted_for_the_host(run, tmp_path):
    (tmp_path / "driver").write_text("secret")
    (tmp_path / "password").write_text("password")
    vault = ("--vault-password-file", str(tmp_path / "password"))
    argv = ["ansible-vault", "encrypt", *vault, tmp_path / "driver"]
    subprocess.run(argv, check=True, input=b"", capture_output=True)

    run([{"copy": {"/driver": str(tmp_path / "driver")}}], options=vault)

    (step,) = json.loads((tmp_path / "out").read_text())
    assert step["sha256"] == hashlib.sha256(b"secret").hexdigest()
