"""A new cluster gets its settings in the first run of site.yml, and not only in the second."""

import yaml

from tests.harness import ROOT

APPLIED_LATER = {"context", "wait", "state_backup", "stacks", "identity_providers"}


def options_in(file: str) -> set[str]:
    first, *_ = yaml.safe_load((ROOT / "roles/cluster/tasks" / file).read_text())
    return set(first["warren.core.warren_cluster"])


def test_a_cluster_is_created_with_every_setting_that_no_later_task_applies() -> None:
    assert options_in("exist.yml") - options_in("first_manager.yml") == APPLIED_LATER
