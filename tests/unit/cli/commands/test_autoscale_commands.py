"""Tests autoscaled services through the CLI and Compose, with the real manager."""

import json
from pathlib import Path

import pytest
from warren.model.autoscaling import AutoscalePolicy

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

CREATE = ("service", "create", "-d", "web", "web:1", "--limit-cpus", "1", "--limit-memory", "1GiB")
AUTOSCALE = ("--autoscale-min", "2", "--autoscale-max", "6", "--autoscale-cpu-percent", "60")


@pytest.mark.parametrize(
    ("options", "policy"),
    [
        (["--autoscale-max", "9"], AutoscalePolicy(min=2, max=9, cpu_percent=60)),
        (["--no-autoscale"], None),
        (
            ["--no-autoscale", "--autoscale-max", "3", "--autoscale-memory-percent", "70"],
            AutoscalePolicy(max=3, memory_percent=70),
        ),
    ],
)
def test_options_change_or_remove_the_policy_and_keep_the_count(
    warren: Run, manager: InMemoryManager, options: list[str], policy: AutoscalePolicy | None
) -> None:
    warren(*CREATE, *AUTOSCALE)

    ran = warren("service", "update", "-d", "web", *options)

    spec = manager.state.services["web"].spec
    assert (ran.code, spec.autoscale, spec.replicas) == (0, policy, 2)


def test_a_manual_scale_is_refused(warren: Run) -> None:
    warren(*CREATE, *AUTOSCALE)

    assert warren("service", "scale", "web=4") == CliResult(
        1,
        "",
        "warren: web.replicas: is set by autoscaling, between 2 and 6: change autoscale.min and "
        "autoscale.max, or remove autoscale\n",
    )


def test_ls_and_inspect_show_the_bounds(warren: Run) -> None:
    warren(*CREATE, *AUTOSCALE)

    listed = warren("service", "ls").out
    found = json.loads(warren("service", "inspect", "web", "-o", "json").out)

    assert "/2 (2-6)" in listed
    assert (found["autoscale"]["max"], found["status"]["autoscale"]["last_step"]) == (6, None)


def test_compose_up_keeps_the_count_and_shares_the_volume(
    warren: Run, manager: InMemoryManager, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)

    def up(lowest: int) -> CliResult:
        policy = f"{{min: {lowest}, max: 6, cpu_percent: 60}}"
        web = (
            f"{{image: 'web:1', cpus: 1, volumes: ['data:/d'], x-warren: {{autoscale: {policy}}}}}"
        )
        Path("compose.yaml").write_text(
            f"name: shop\nvolumes: {{data: }}\nservices: {{web: {web}}}"
        )
        return warren("compose", "up", "-d")

    results = up(4), up(1), up(1)

    assert [each.code for each in results] == [0, 0, 0], results
    assert "shop-web: unchanged" in results[2].out
    assert manager.state.services["shop-web"].spec.replicas == 4
