"""Tests how variable values from users, surveys and inventories are converted for playbooks."""

from typing import Any

import pytest
from ansible.errors import AnsibleLookupError
from ansible_collections.warren.core.plugins.lookup import answers


@pytest.mark.parametrize(
    ("value", "default", "meant"),
    [
        (None, [10, 50], [10, 50]),
        ("", [10, 50], [10, 50]),
        ("  \n", True, True),
        ("19", [10], [19]),
        (19, [10], [19]),
        ("10, 50", [10], [10, 50]),
        ("10\n50\n", [10], [10, 50]),
        ("[5, 25]", [10], [5, 25]),
        ("- a\n- b", [], ["a", "b"]),
        (["a"], [], ["a"]),
        ({"web": {"image": "i"}, "db": None}, [], [{"name": "web", "image": "i"}, {"name": "db"}]),
        ("false", True, False),
        ("No", True, False),
        (0, True, False),
        (True, False, True),
        ("600", 300, 600),
        ("1.5", 0, 1.5),
        ('{"a": 1}', {}, {"a": 1}),
        ("a: {b: 2}", {}, {"a": {"b": 2}}),
        ("zone=north, disk=ssd", {}, {"zone": "north", "disk": "ssd"}),
        ("text", "", "text"),
        (8080, "", 8080),
    ],
)
def test_a_value_is_converted_to_the_type_of_its_default(
    value: Any, default: Any, meant: Any
) -> None:
    assert answers.read("given", value, default) == meant


@pytest.mark.parametrize(
    ("value", "default", "sentence"),
    [
        ("maybe", True, "given: 'maybe' is not true or false"),
        ("soon", 300, "given: 'soon' is not a number"),
        (True, 300, "given: 'True' is not a number"),
        ("web", {}, "given: the value is not a mapping"),
        ("[1", [], "given: the value is not a list"),
        ("A=1\nB", {}, "given: the value is not a mapping"),
        ("10, half", [10], "given: '10, half' is not a list of numbers"),
        ([1], {}, "given: the value is not a mapping"),
    ],
)
def test_an_invalid_value_is_rejected_with_the_variable_name(
    value: Any, default: Any, sentence: str
) -> None:
    with pytest.raises(AnsibleLookupError) as refused:
        answers.read("given", value, default)

    assert str(refused.value) == sentence


@pytest.mark.parametrize(
    ("typed", "arguments"),
    [
        ("migrate, 1.10", ["migrate", "1.10"]),
        ("up,7", ["up", "7"]),
        (
            "01234, 12:30, no, null, ~, 2026-01-01",
            ["01234", "12:30", "no", "null", "~", "2026-01-01"],
        ),
        ("1.10", ["1.10"]),
        ("[migrate, 1.10, no, null, 0x10]", ["migrate", "1.10", "no", "null", "0x10"]),
        ("- 1.10\n- no", ["1.10", "no"]),
        ("fix #12", ["fix #12"]),
        ("fix: typo", ["fix: typo"]),
        ("*.sql, @file, !a, &b, %c, it's, -", ["*.sql", "@file", "!a", "&b", "%c", "it's", "-"]),
        ("'1.10', \"a, b\", ''", ["1.10", "a, b", ""]),
        ("--tables=a,b, --to=7,--fast", ["--tables=a,b", "--to=7", "--fast"]),
        ('--data, {"a": 1, "b": 2}', ["--data", '{"a": 1, "b": 2}']),
        ("{{ 6 * 7 }}", ["{{ 6 * 7 }}"]),
        ("-c\r\nSELECT a, b\r\n", ["-c", "SELECT a, b"]),
        ("up,\n7", ["up", "7"]),
    ],
)
@pytest.mark.parametrize("name", ["run_args", "volume_before"])
def test_arguments_stay_as_typed(name: str, typed: str, arguments: list[str]) -> None:
    assert answers.read(name, typed, []) == arguments


@pytest.mark.parametrize(
    ("typed", "variables"),
    [
        ("LEVEL=debug\nTO=7", {"LEVEL": "debug", "TO": "7"}),
        ("# a comment\r\nA=1, B=2\r\n\r\nC=\r\n", {"A": "1, B=2", "C": ""}),
        ("A=1,\nB=2", {"A": "1", "B": "2"}),
        ("A=1,B=1.10,", {"A": "1", "B": "1.10"}),
        ("NOTE=fix #12", {"NOTE": "fix #12"}),
        ("NOTE=fix: typo", {"NOTE": "fix: typo"}),
        ("HOSTS=a,b, DN=cn=a,dc=b", {"HOSTS": "a,b", "DN": "cn=a,dc=b"}),
        ('JSON={"a": 1, "b": 2}', {"JSON": '{"a": 1, "b": 2}'}),
        (
            "TO: 1.10\nON: no\nAT: 12:30\nNONE:",
            {"TO": "1.10", "ON": "no", "AT": "12:30", "NONE": ""},
        ),
        ("URL: http://a/?b=c", {"URL": "http://a/?b=c"}),
        ('{"TO": 1.10, "A":"b=c"}', {"TO": "1.10", "A": "b=c"}),
    ],
)
@pytest.mark.parametrize("name", ["run_env", "secret_labels"])
def test_variables_stay_as_typed(name: str, typed: str, variables: dict[str, str]) -> None:
    assert answers.read(name, typed, {}) == variables


@pytest.mark.parametrize("typed", ["010, 101\nno", "[010, 101, no]"])
def test_names_in_a_list_stay_text(typed: str) -> None:
    assert answers.read("maintain_nodes", typed, []) == ["010", "101", "no"]


def test_a_manifest_is_read_as_the_modules_read_a_file() -> None:
    typed = """
    # The shop
    web:
      <<: &defaults {replicas: 2, init: yes}
      env: {VERSION: 1.10, DEBUG: no}
      args: [--at, 12:30]
      ports: [22:22]
      secrets: [{name: db, mode: 0440}]
      labels:
    """

    assert answers.read("services", typed, []) == [
        {
            "name": "web",
            "replicas": 2,
            "init": True,
            "env": {"VERSION": "1.10", "DEBUG": "no"},
            "args": ["--at", "12:30"],
            "ports": ["22:22"],
            "secrets": [{"name": "db", "mode": "0440"}],
            "labels": None,
        }
    ]


def test_the_spec_of_a_custom_resource_keeps_its_numbers() -> None:
    answer = "[{name: disk/a, spec: {user: {uid: 1000}, mode: 0644}}]"

    assert answers.read("custom_resources", answer, []) == [
        {"name": "disk/a", "spec": {"user": {"uid": 1000}, "mode": "0644"}}
    ]
