from pathlib import Path
from typing import Any

import pytest
from warren.installer import variables
from warren.model.errors import InvalidInput


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("a=1 b='x y'", {"a": 1, "b": "x y"}),
        ("a=-F config", {"a": "-F config"}),
        ("a=-o X=1", {"a": "-o X=1"}),
        ("a=[/srv, /data]", {"a": ["/srv", "/data"]}),
        ("a=no b=010 c=1.10 d=true e=", {"a": "no", "b": "010", "c": "1.10", "d": True, "e": ""}),
        ("a={{ lookup('env', 'A') }}", {"a": "{{ lookup('env', 'A') }}"}),
        ('{"a": [1]}', {"a": [1]}),
        ("warren_bundle=bundle", {"warren_bundle": str(Path.cwd() / "bundle")}),
    ],
)
def test_parses_the_forms_of_ansible(text: str, expected: dict[str, Any]) -> None:
    assert variables.parse([text]) == expected


def test_a_later_option_overrides_a_file(tmp_path: Path) -> None:
    (tmp_path / "vars.yml").write_text("a: 1\nb: 2\n", encoding="utf-8-sig")

    assert variables.parse([f"@{tmp_path}/vars.yml", "b=3"]) == {"a": 1, "b": 3}


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a", "expected NAME=VALUE"),
        ("@/missing.yml", "cannot read"),
        ("{a-b: 1}", "not a variable name"),
        ("ansible_become_password=hunter2", "would be saved as plain text"),
    ],
)
def test_refuses_what_cannot_be_saved(text: str, message: str) -> None:
    with pytest.raises(InvalidInput, match=message) as raised:
        variables.parse([text])

    assert "hunter2" not in str(raised.value)
