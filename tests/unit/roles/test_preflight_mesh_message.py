"""Tests that the preflight role calls the mesh healthy only if its probe has said so."""

from pathlib import Path

import jinja2
import pytest
import yaml

VARIABLES = Path(__file__).parents[3] / "roles/preflight/vars/main.yml"


@pytest.mark.parametrize(
    ("result", "expected"),
    [
        ({"problems": []}, "the mesh is healthy"),
        ({"problems": ["m1 cannot reach m2"]}, "m1 cannot reach m2"),
        ({"msg": "no manager responds"}, "the mesh was not tested"),
        ({"skipped": True}, "the mesh was not tested"),
    ],
)
def test_the_message_follows_the_result_of_the_probe(result, expected):
    template = yaml.safe_load(VARIABLES.read_text())["__preflight_mesh_message"]

    assert jinja2.Template(template).render({"__preflight_mesh": result}) == expected
