"""Text from the cluster passes through plugins and playbooks, and Ansible does not evaluate it."""

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from warren.api import warren_pb2
from warren.client import connect
from warren.drivers.runtime.protocols import ExecOutput
from warren.model.nodes import NodeSpec
from warren.model.secrets import ConfigSpec
from warren.model.services import ServiceMode, ServiceSpec
from warren.model.tasks import Task, TaskState

from tests.harness.in_memory import workers
from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Play, task


@dataclass(frozen=True)
class Probe:
    """Texts that create the file `marker` when Ansible evaluates them."""

    marker: Path

    @property
    def expression(self) -> str:
        return f"lookup('ansible.builtin.pipe', 'touch {self.marker}')"

    @property
    def template(self) -> str:
        return "{{ " + self.expression + " }}"

    @property
    def labels(self) -> dict[str, str]:
        header = "#jinja2:variable_start_string:'<<',variable_end_string:'>>'\n"
        return {"template": self.template, "header": f"{header}<< {self.expression} >>"}


@pytest.fixture
def probe(tmp_path_factory: pytest.TempPathFactory) -> Probe:
    return Probe(tmp_path_factory.mktemp("probe") / "evaluated")


def test_the_inventory_does_not_evaluate_node_labels(
    play: Play, environment: dict[str, str], probe: Probe, tmp_path: Path
) -> None:
    labels = {**probe.labels, "expression": probe.expression}
    with connect(endpoints=[environment["WARREN_ENDPOINTS"]]) as client:
        client.apply_node("m1", NodeSpec(name="m1", labels=labels), ("labels",))
    inventory = tmp_path / "lab.warren.yml"
    options = {
        "plugin": "warren.core.cluster",
        "compose": {"copied": "warren_node.labels", "joined": "warren_node.labels.header ~ ''"},
        "groups": {"labelled": "warren_node.labels.template | length > 0"},
        "keyed_groups": [{"key": "warren_node.labels", "prefix": "label"}],
        "cache": True,
        "cache_plugin": "ansible.builtin.jsonfile",
        "cache_connection": str(tmp_path / "cache"),
    }
    inventory.write_text(json.dumps(options))
    values = "{{ [hostvars.m1.warren_node.labels, hostvars.m1.copied, hostvars.m1.joined] }}"

    shown, *_ = play(
        {"ansible.builtin.debug": {"msg": values}},
        {"ansible.builtin.debug": {"msg": "{{ [groups, hostvars.m1.group_names] }}"}},
        {"ansible.builtin.assert": {"that": "{{ hostvars.m1.copied.expression }}"}},
        flags=("-i", str(inventory), "-i", str(inventory)),  # The second load uses the cache.
    ).results

    assert not probe.marker.exists()
    assert shown["msg"] == [labels, labels, labels["header"]]


def test_results_of_modules_lookups_and_the_connection_are_not_evaluated(
    play: Play, manager: InMemoryManager, environment: dict[str, str], probe: Probe
) -> None:
    text = probe.template
    labels = {**probe.labels, text: "key"}
    manager.put(ServiceSpec(name="web", image="web:1", labels=labels))
    manager.change_task("web.1", message=text)
    manager.hosts.log_lines.append(warren_pb2.LogLine(task_id="web.1", line=text.encode()))
    manager.hosts.commands.output = ExecOutput(stdout=text.encode(), stderr=b"", exit_code=0)
    with connect(endpoints=[environment["WARREN_ENDPOINTS"]]) as client:
        client.apply_config(ConfigSpec(name="proxy"), (), text.encode())
    texts = [
        "{{ result_0.services[0].tasks[0].message }}",
        "{{ result_1.stdout }}",
        "{{ result_2.stdout }}",
        "{{ result_3.lines[0].line }}",
        "{{ lookup('warren.core.config', 'proxy') }}",
        "{{ lookup('warren.core.answers', given=[]).given[0] }}",
    ]
    facts = {"texts": texts, "labels": "{{ result_0.services[0].service.labels }}"}

    *_, shown = play(
        task("warren_service_info", {"name": "web"}),
        task("warren_exec", {"task": "web", "cmd": "cat"}),
        {
            "ansible.builtin.raw": "cat",
            "delegate_to": "web.1",
            "vars": {"ansible_connection": "warren.core.task"},
        },
        task("warren_logs", {"services": ["web"]}),
        {"ansible.builtin.set_fact": facts, "vars": {"given": ["{{ result_1.stdout }}"]}},
        {"ansible.builtin.set_stats": {"data": {"texts": "{{ texts }}"}}},
        task("warren_config", {"name": "copy", "content": "{{ texts[0] }}"}),
        {"name": "{{ texts[0] }}", "ansible.builtin.debug": {"msg": "{{ [texts, labels] }}"}},
    ).results

    assert not probe.marker.exists()
    assert shown["msg"] == [[text] * len(texts), labels]
    assert manager.state.configs["copy"].versions[-1].data == text.encode()


FAILING = {"name": "web", "image": "fails:2", "update": {"monitor": "0s"}}
PLAYBOOKS = {
    "playbooks/deploy_service.yml": {"service": FAILING},
    "playbooks/canary_service.yml": {"service": FAILING},
    "playbooks/blue_green_service.yml": {"service": FAILING},
    "playbooks/run_job.yml": {"job_name": "tidy"},
    "playbooks/drift.yml": {"drift_src": "{{ lookup('ansible.builtin.env', 'HOME') }}/web.yml"},
}


@pytest.mark.parametrize("name", PLAYBOOKS)
def test_playbooks_print_log_lines_and_labels_without_evaluating_them(
    playbook: Play,
    manager: InMemoryManager,
    probe: Probe,
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    name: str,
) -> None:
    text, outcome = probe.template, workers._outcome

    def failing_with_text(each: Task) -> dict[str, Any]:
        values = outcome(each)
        return {**values, "last_log": text} if values["state"] is TaskState.RESTARTING else values

    monkeypatch.setattr(workers, "_outcome", failing_with_text)
    manager.put(ServiceSpec(name="web", image="web:1", labels={"note": text}))
    manager.put(ServiceSpec(name="tidy", image="tidy:1", mode=ServiceMode.JOB))
    for writer in ("web.1", "tidy.1"):
        manager.hosts.log_lines.append(warren_pb2.LogLine(task_id=writer, line=text.encode()))
    (tmp_path / "web.yml").write_text("service: {name: web, labels: {note: other}}")

    played = playbook(name, "-e", json.dumps(PLAYBOOKS[name]), "-e", "warren_show_values=true")

    assert not probe.marker.exists()
    assert text in played.output


def test_survey_answers_reach_a_job_as_typed(playbook: Play, manager: InMemoryManager) -> None:
    manager.put(ServiceSpec(name="tidy", image="tidy:1", mode=ServiceMode.JOB))
    answers = {"job_name": "tidy", "run_env": "TO=1.10\nNOTE=fix #12"}

    played = playbook("run-job.yml", "-e", json.dumps(answers), "-e", "run_args=1.10,01234,no")

    assert played.code == 0, played.output
    (run,) = manager.state.services["tidy"].runs
    assert (run.env, run.args) == ({"TO": "1.10", "NOTE": "fix #12"}, ("1.10", "01234", "no"))
