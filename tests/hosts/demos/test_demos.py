"""Runs each demo twice, as its help promises that one can, and removes it."""

import os

import pytest

from tests.harness import ROOT
from tests.harness.commands import run
from tests.harness.fleet import fleets

pytestmark = pytest.mark.fleet


@pytest.mark.parametrize(
    ("target", "names", "response"),
    [
        ("demo", {"demo"}, "hello from hello"),
        ("demo-federation", {"demo-east", "demo-west"}, "from west"),
    ],
)
def test_a_demo_serves_requests_and_leaves_nothing_behind(target, names, response, tmp_path):
    assert names.isdisjoint(fleets.names()), f"this would remove your demo; run make {target}-down"
    environment = {**os.environ, "WARREN_CONFIG_DIR": str(tmp_path)}

    try:
        outputs = [run("make", target, environment=environment).stdout for _ in range(2)]
    finally:
        run("make", f"{target}-down", environment=environment)

    assert [response in output for output in outputs] == [True, True], outputs
    assert names.isdisjoint(fleets.names())
    assert [name for name in names if (ROOT / "inventory" / name).exists()] == []
    assert list(tmp_path.glob("contexts/*")) == []
