"""Tests that a new environment of the agent keeps the volume drivers of the current one."""

from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.host import agent_packages, environments
from ansible_collections.warren.core.plugins.module_utils.host.environments import (
    InstallError,
    Recipe,
)

WHEEL = "/opt/warren/packages/my_driver-2-py3-none-any.whl"


@pytest.fixture
def venv(tmp_path: Path) -> Path:
    for name, group in (("My_Driver", "warren.volume_drivers"), ("pip", "console_scripts")):
        info = tmp_path / f"lib/python3.11/site-packages/{name}-1.0.dist-info"
        info.mkdir(parents=True)
        (info / "entry_points.txt").write_text(f"[{group}]\nmine = mine:Driver\n")
    return tmp_path


def test_a_driver_that_was_installed_by_hand_is_not_dropped_silently(venv: Path) -> None:
    with pytest.raises(InstallError, match="would lack the volume drivers of my-driver, which"):
        environments.check_extra_packages(venv, Recipe("warren-cluster"), [])


@pytest.mark.parametrize("package", ["my.driver[ceph]>=2", WHEEL, "my-driver @ file:///a-1.whl"])
def test_a_driver_can_be_listed_or_discarded(venv: Path, package: str) -> None:
    environments.check_extra_packages(venv, Recipe("warren-cluster", extra_packages=(package,)), [])
    environments.check_extra_packages(venv, Recipe("warren-cluster"), [package])


def test_a_driver_that_the_inventory_no_longer_lists_is_dropped(venv: Path) -> None:
    agent_packages.record(venv)

    environments.check_extra_packages(venv, Recipe("warren-cluster"), [])


def test_a_bundle_needs_wheels(venv: Path) -> None:
    recipe = Recipe("warren-cluster", wheels=venv, extra_packages=("my-driver",))

    with pytest.raises(InstallError, match="cannot be downloaded when installing from a bundle"):
        environments.check_extra_packages(venv, recipe, [])


def test_a_changed_wheel_gets_a_new_environment(tmp_path: Path) -> None:
    wheel, digests = tmp_path / "mine-1-py3-none-any.whl", set()
    for content in ("one", "two"):
        wheel.write_text(content)
        digests.add(environments.content_digest(Recipe("agent", extra_packages=(str(wheel),))))

    assert len({*digests, environments.content_digest(Recipe("agent"))}) == 3
