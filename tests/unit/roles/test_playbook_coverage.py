"""Every playbook and every cluster setting is used by a test on real hosts.

Those tests take minutes (`make test-full`), so this reads their source. `cluster.play` fails a test
unless the playbook succeeds.
"""

import ast
import runpy
from pathlib import Path

import pytest
from warren.manager.api.cluster import MUTABLE_FIELDS
from warren.model import manifest
from warren.model.clusters import ClusterSpec

ROOT = Path(__file__).resolve().parents[3]
SUITES = (
    "tests/hosts/playbooks",
    "tests/hosts/upgrade",
    "tests/hosts/etcd",
    "tests/hosts/nodes/m2",
    "tests/hosts/recovery",
)
PARTIAL_RUNS = {"--check", "--syntax-check", "--tags", "--skip-tags", "--start-at-task"}


def played(source: str) -> set[str]:
    """Returns the playbooks that the tests in the source run in full, ignoring skipped tests."""
    module = ast.parse(source)
    tests = [
        node
        for node in module.body
        if isinstance(node, ast.FunctionDef) and node.name.startswith("test_")
        if not any(word in ast.unparse(node) for word in ("mark.skip", "pytest.skip", "xfail"))
    ]
    calls = [
        [argument.value for argument in node.args if isinstance(argument, ast.Constant)]
        for test in tests
        for node in ast.walk(test)
        if isinstance(node, ast.Call) and ast.unparse(node.func).endswith(".play")
    ]
    return {words[0] for words in calls if words and PARTIAL_RUNS.isdisjoint(words)}


def test_every_playbook_runs_to_its_end_on_real_hosts() -> None:
    files = [file for suite in SUITES for file in (ROOT / suite).glob("test_*.py")]
    covered = {name for file in files for name in played(file.read_text())}

    playbooks = {path.name.replace("_", "-") for path in (ROOT / "playbooks").glob("*.yml")}
    assert playbooks - covered == set()


@pytest.mark.parametrize(
    "source",
    [
        "def test_it(): cluster.play('site.yml', '--check')",
        "def test_it(): cluster.refusal('site.yml')",
        "def unused(): cluster.play('site.yml')",
        "@pytest.mark.skip\ndef test_it(): cluster.play('site.yml')",
    ],
)
def test_a_partial_failed_or_skipped_run_does_not_count(source: str) -> None:
    assert played(source) == set()


def test_every_cluster_setting_is_given_to_site_yml_and_read_back() -> None:
    suite = runpy.run_path(str(ROOT / "tests/hosts/playbooks/cluster_settings.py"))
    settings = manifest.to_dict(ClusterSpec())
    defaults = suite["as_variables"](settings)
    changeable = suite["as_variables"]({name: settings[name] for name in MUTABLE_FIELDS})
    given = suite["AT_CREATION"] | suite["CHANGED"]

    assert set(suite["CHANGED"]) == set(changeable)
    assert [name for name, default in defaults.items() if given.get(name, default) == default] == []
