"""Tests that `warren`, the name of the agent's package in version 0.1.0, still works."""

from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.host.environments import (
    resolve_package_name,
)


@pytest.mark.parametrize(
    ("package", "installed"),
    [
        ("warren-cluster[daemon]", "warren-cluster[daemon]"),
        ("warren[daemon]", "warren-cluster[daemon]"),
        ("warren", "warren-cluster"),
        ("warren>=0.2", "warren-cluster>=0.2"),
        (
            "/srv/warren-0.1.0-py3-none-any.whl[daemon]",
            "/srv/warren-0.1.0-py3-none-any.whl[daemon]",
        ),
        ("warren @ https://example.com/w.whl", "warren @ https://example.com/w.whl"),
        ("warrenty", "warrenty"),
    ],
)
def test_the_old_package_name_is_an_alias(package: str, installed: str) -> None:
    assert resolve_package_name(package, None) == installed


def test_an_old_bundle_uses_the_old_package_name(tmp_path: Path) -> None:
    (tmp_path / "warren-0.1.0-py3-none-any.whl").touch()

    assert resolve_package_name("warren-cluster[daemon]", tmp_path) == "warren[daemon]"


def test_a_current_bundle_uses_the_new_package_name(tmp_path: Path) -> None:
    (tmp_path / "warren_cluster-0.2.0-py3-none-any.whl").touch()

    assert resolve_package_name("warren[daemon]", tmp_path) == "warren-cluster[daemon]"
