"""Tests that each alert fires when it should and not earlier, and uses only existing metrics."""

import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml
from warren.cli.main import build_parser

from tests.unit.monitoring import every_metric
from tests.unit.monitoring.promtool import PROMTOOL, needs_promtool

ROOT = Path(__file__).parents[3]
MONITORING = ROOT / "extensions/monitoring"
RULES: list[dict[str, Any]] = yaml.safe_load((MONITORING / "alerts.yml").read_text())["groups"][0][
    "rules"
]
HOST, SERVICE = {"instance": "m1:7447"}, {"service": "web"}
TASK = {**HOST, **SERVICE, "task": "web.1"}
IMPORT, FILE = {"import": "web"}, {"kind": "secret", "name": "db"}
DAY = 24 * 60

CASES: list[tuple[str, dict[str, str], int, int, dict[str, str]]] = [
    ("WarrenNoLeader", {"warren_raft_is_leader": "1 0x9"}, 1, 2, {}),
    ("WarrenManagerInTrouble", {"warren_raft_in_trouble": "0 1x9"}, 1, 2, HOST),
    (
        "WarrenManagerDown",
        {'warren_raft_member_silent_seconds{node_id="m2"}': "0+60x9"},
        2,
        3,
        {"node_id": "m2"},
    ),
    (
        "WarrenManagerLags",
        {'warren_raft_member_lag_entries{node_id="m2"}': "1000 1001x9"},
        1,
        2,
        {**HOST, "node_id": "m2"},
    ),
    ("WarrenElections", {"warren_raft_term": "1x59 1+1x60"}, 62, 70, {}),
    (
        "WarrenSlowDisk",
        {'warren_raft_sync_seconds{quantile="0.99"}': "0.1 0.2x9"},
        5,
        6,
        {**HOST, "quantile": "0.99"},
    ),
    ("WarrenEtcdMemberDown", {'warren_etcd_endpoint_up{url="e2"}': "1 0x9"}, 2, 3, {"url": "e2"}),
    (
        "WarrenEtcdFilling",
        {"warren_etcd_size_bytes": "699 700x9", "warren_etcd_quota_bytes": "1000x19"},
        5,
        6,
        {},
    ),
    (
        "WarrenEtcdAlarm",
        {'warren_etcd_alarm{alarm="NOSPACE"}': "0 1x9"},
        0,
        1,
        {"alarm": "NOSPACE"},
    ),
    ("WarrenSecretsLocked", {"warren_secrets_locked": "0 1x9"}, 1, 2, HOST),
    ("WarrenNodeDown", {'warren_nodes{state="down"}': "0 1x9"}, 2, 3, {}),
    ("WarrenNodesSilent", {"warren_nodes_silent": "0 40x9"}, 1, 2, {}),
    (
        "WarrenManagerOverloaded",
        {"warren_manager_event_loop_lag_seconds_sum": "0+1x9 30+30x20"},
        14,
        19,
        HOST,
    ),
    (
        "WarrenNodeConditionFailing",
        {'warren_node_condition_failing{node="w1",subsystem="mesh"}': "0 1x9"},
        2,
        3,
        {"node": "w1", "subsystem": "mesh"},
    ),
    (
        "WarrenNodeUnreached",
        {"warren_mesh_peers": "4x19", "warren_mesh_peers_answering": "4 3x9"},
        5,
        6,
        {},
    ),
    (
        "WarrenNetworkFilling",
        {
            'warren_network_allocations{network="task"}': "819 820x9",
            'warren_network_capacity{network="task"}': "1024x19",
        },
        5,
        6,
        {"network": "task"},
    ),
    (
        "WarrenNodeCertificateExpires",
        {"warren_node_certificate_expires_timestamp_seconds": f"{15 * DAY * 60}x3000"},
        DAY,
        DAY + 70,
        HOST,
    ),
    (
        "WarrenRuntimeOld",
        {'warren_node_runtime_updated_timestamp_seconds{node="w1"}': f"{600 - 60 * DAY * 60}x90"},
        70,
        71,
        {"node": "w1"},
    ),
    ("WarrenDiskStuck", {"warren_images_disk_stuck": "0 1x9"}, 5, 6, HOST),
    ("WarrenTaskPending", {"warren_task_oldest_pending_timestamp_seconds": "60x19"}, 6, 7, {}),
    (
        "WarrenServiceShort",
        {
            'warren_service_tasks_desired{service="web"}': "3x29",
            'warren_service_tasks_running{service="web"}': "3 2x28",
        },
        10,
        11,
        SERVICE,
    ),
    (
        "WarrenRolloutFailed",
        {'warren_service_rollout_failed{service="web"}': "0 1x9"},
        0,
        1,
        SERVICE,
    ),
    ("WarrenJobFailed", {'warren_job_last_run_failed{service="web"}': "0 1x9"}, 0, 1, SERVICE),
    (
        "WarrenTaskRestarts",
        {'warren_task_restarts_total{service="web",task="web.1"}': "0x9 1+1x20"},
        11,
        20,
        TASK,
    ),
    (
        "WarrenTaskOutOfMemory",
        {'warren_task_oom_kills_total{service="web",task="web.1"}': "0x4 1x20"},
        3,
        6,
        TASK,
    ),
    (
        "WarrenCallsFailing",
        {
            'warren_proxy_calls_total{service="web",callee="api"}': "0+100x40",
            'warren_proxy_call_failures_total{service="web",callee="api"}': "0+4x20 90+10x19",
        },
        24,
        30,
        {**SERVICE, "callee": "api"},
    ),
    (
        "WarrenTasksEjected",
        {'warren_proxy_ejected_endpoints{callee="api"}': "0 1x5 0 1x20"},
        15,
        16,
        {"callee": "api"},
    ),
    ("WarrenImageDegraded", {"warren_pushed_images_degraded": "1x30"}, 14, 16, {}),
    (
        "WarrenCertificateExpires",
        {'warren_certificate_warning_timestamp_seconds{secret="tls"}': "600x30"},
        15,
        16,
        {"secret": "tls"},
    ),
    (
        "WarrenIdentityNotRenewed",
        {'warren_identities_overdue{service="web"}': "2x30"},
        4,
        6,
        {"service": "web"},
    ),
    (
        "WarrenIdentityCaExpires",
        {"warren_identity_ca_expires_timestamp_seconds": f"{180 * 86400 + 600}x30"},
        14,
        17,
        {},
    ),
    (
        "WarrenPeeringFailing",
        {
            'warren_peering_connected{peering="west"}': "1 0x3 1x9",
            'warren_peering_problems{peering="west"}': "0x3 1x9",
        },
        5,
        6,
        {"peering": "west"},
    ),
    (
        "WarrenLinkDown",
        {'warren_link_up{peering="west",node="w1",remote_node="b1"}': "1 0x9"},
        2,
        3,
        {"peering": "west", "node": "w1", "remote_node": "b1"},
    ),
    ("WarrenImportUnavailable", {'warren_import_available{import="web"}': "1 0x9"}, 1, 2, IMPORT),
    (
        "WarrenImportFailedOver",
        {'warren_import_failed_over{import="web"}': "0 1x19"},
        10,
        11,
        IMPORT,
    ),
    (
        "WarrenImportedFileOutdated",
        {
            'warren_imported_file_pending_timestamp_seconds{kind="secret",name="db"}': "60x30",
            'warren_imported_file_delay_seconds{kind="secret",name="db"}': "300x30",
        },
        21,
        22,
        FILE,
    ),
    (
        "WarrenImportedFileUnavailable",
        {
            'warren_imported_file_state{kind="secret",name="db",peering="a",state="unavailable"}': (
                "1x40"
            ),
            'warren_peering_paused{peering="a"}': "1x9 0x30",
        },
        24,
        25,
        FILE,
    ),
    (
        "WarrenRankingUnavailable",
        {
            'warren_ranking_valid{ranking="power"}': "1 0x9",
            'warren_ranking_services{ranking="power"}': "1x10",
            'warren_ranking_valid{ranking="unused"}': "0x10",
            'warren_ranking_services{ranking="unused"}': "0x10",
        },
        5,
        6,
        {"ranking": "power"},
    ),
    (
        "WarrenWebhookFailing",
        {
            'warren_admission_webhook_failing{policy="ticket"}': "0 1x9",
            'warren_admission_webhook_failing{policy="recovered"}': "1x3 0x6",
        },
        5,
        6,
        {"policy": "ticket"},
    ),
    ("WarrenBackupOld", {"warren_backup_timestamp_seconds": "0x200 _x2000"}, DAY, DAY + 121, {}),
]
"""The test cases: the alert, the values per minute, a minute in which it does not fire, a minute in
which it fires, and its labels at that time.
"""


def with_host(series: str) -> str:
    name, _, labels = series.partition("{")
    return f'{name}{{instance="m1:7447"{"," + labels if labels else "}"}'


def promtool_case(case: tuple[str, dict[str, str], int, int, dict[str, str]]) -> dict[str, Any]:
    """Returns the case in promtool's test format."""
    name, values, silent, rings, labels = case
    (severity,) = (rule["labels"] for rule in RULES if rule["alert"] == name)
    expected = {"exp_labels": {**labels, **severity}}
    return {
        "interval": "1m",
        "input_series": [
            {"series": with_host(series), "values": numbers} for series, numbers in values.items()
        ],
        "alert_rule_test": [
            {"eval_time": f"{silent}m", "alertname": name, "exp_alerts": []},
            {"eval_time": f"{rings}m", "alertname": name, "exp_alerts": [expected]},
        ],
    }


@needs_promtool
def test_alerts_fire_when_they_should_and_not_before(tmp_path: Path) -> None:
    """Annotations are removed, because promtool would require each case to repeat them."""
    bare = [{key: rule[key] for key in rule.keys() - {"annotations"}} for rule in RULES]
    groups = {"groups": [{"name": "warren", "rules": bare}]}
    (tmp_path / "rules.yml").write_text(yaml.safe_dump(groups))
    tests = {"rule_files": ["rules.yml"], "tests": [promtool_case(case) for case in CASES]}
    file = tmp_path / "test.yml"
    file.write_text(yaml.safe_dump({**tests, "evaluation_interval": "1m"}))

    command = [PROMTOOL, "test", "rules", str(file)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)

    assert done.returncode == 0, done.stdout + done.stderr


def test_every_alert_has_a_test_case_and_is_documented() -> None:
    names = [rule["alert"] for rule in RULES]
    told = re.findall(
        r"^\| `(Warren\w+)`", (ROOT / "docs/monitor/metrics.md").read_text(), re.MULTILINE
    )

    assert names == [case[0] for case in CASES]
    assert names == told


def expressions() -> Iterator[str]:
    """Yields the expressions of the alerts and of all panels and variables of the dashboard."""
    yield from (rule["expr"] for rule in RULES)
    board = json.loads((MONITORING / "dashboard.json").read_text())
    for panel in board["panels"]:
        yield from (target["expr"] for target in panel.get("targets", ()))
    yield from (each["definition"] for each in board["templating"]["list"] if "definition" in each)


def test_alerts_and_dashboard_use_only_existing_metrics() -> None:
    metrics = (*every_metric.all_manager_metrics(), *every_metric.all_worker_metrics())
    known = {sample.name for metric in metrics for sample in metric.samples}
    known |= {"process_cpu_seconds_total", "process_resident_memory_bytes"}

    used = {
        name
        for text in expressions()
        for name in re.findall(r"\b(?:warren|process)_\w+", re.sub(r'"[^"]*"', "", text))
    }

    assert len(used) > 20
    assert used - known == set()


@needs_promtool
def test_promtool_reads_every_expression(tmp_path: Path) -> None:
    rules = [
        {"record": f"panel:{number}", "expr": re.sub(r"\$__rate_interval", "5m", text)}
        for number, text in enumerate(expressions())
        if not text.startswith("label_values")
    ]
    file = tmp_path / "rules.yml"
    file.write_text(yaml.safe_dump({"groups": [{"name": "panels", "rules": rules}]}))

    for path in (file, MONITORING / "alerts.yml"):
        command = [PROMTOOL, "check", "rules", str(path)]
        checked = subprocess.run(command, capture_output=True, text=True, check=False)
        assert checked.returncode == 0, checked.stdout + checked.stderr


def test_alerts_name_existing_commands() -> None:
    commands = re.findall(
        r"(?:^|: )(warren .*?)(?: (?:says|names) .*)?$", "\n".join(descriptions()), re.M
    )

    assert commands
    for command in commands:
        build_parser().parse_args(command.split()[1:])


def descriptions() -> list[str]:
    texts = (rule["annotations"]["description"] for rule in RULES)
    return [re.sub(r"\{\{.*?\}\}", "web", text).rstrip(".") for text in texts]
