"""Tests `warren admission-policy`, and the examples of docs/extend/admission.md."""

import json
import re
import shlex
from pathlib import Path

import pytest

from tests.harness import documented
from tests.unit.cli.command import CliResult, Run

PAGE = (documented.DOCS / "extend/admission.md").read_text()
CREATE = ("admission-policy", "create", "small", "--kind", "service")
SMALL = (*CREATE, "--require", "service.replicas < 2")
VIOLATION = "service web violates admission policy small: it must satisfy service.replicas < 2"


def test_a_policy_is_created_listed_changed_and_removed(warren: Run) -> None:
    warren("service", "create", "web", "web:1", "--replicas", "2")

    planned, created, again = warren(*SMALL, "--dry-run"), warren(*SMALL), warren(*SMALL)
    changed = warren("admission-policy", "update", "small", "--message", "one is enough")
    listed = warren("admission-policy", "ls")
    violations = warren("admission-policy", "violations", "-o", "json")
    inspected = warren("admission-policy", "inspect", "small", "-o", "json")
    removed, twice = (warren("admission-policy", "rm", "small") for _ in range(2))

    assert planned.out.splitlines()[-1] == f"  {VIOLATION}"
    assert created == CliResult(0, f"small: created\n  {VIOLATION}\n", "")
    assert again == CliResult(
        1,
        "",
        "warren: admission policy small already exists; "
        "use warren admission-policy update to change it\n",
    )
    assert changed.out.startswith("small: changed\n")
    assert re.split("  +", listed.out.splitlines()[1])[:4] == [
        *("small", "service", "deny", "one is enough")
    ]
    violation = {"kind": "service", "name": "web", "reason": "one is enough"}
    assert json.loads(violations.out) == [{"policy": "small", **violation}]
    assert json.loads(inspected.out)["violations"] == [violation]
    assert removed == CliResult(0, "small: removed\n", "")
    assert twice == CliResult(1, "", "warren: admission policy small not found\n")


@pytest.mark.parametrize(
    ("command", "what"),
    [
        ("service create web web:1", "service web"),
        ("service create web web:1 -o json", "service web"),
        ("volume create data", "volume data"),
        ("route create old --host a.example --redirect https://b.example", "route old"),
        ("job run task --env A=1 --detach", "service task"),
    ],
)
def test_a_warning_is_printed_once_and_audited(warren: Run, command: str, what: str) -> None:
    warren("service", "create", "task", "task:1", "--mode", "job")
    warren(*CREATE, "--kind", "route,volume", "--require", "false", "--action", "warn")

    done = warren(*command.split())

    line = f"admission policy small warns about {what}: it must satisfy false"
    assert (done.code, done.err.count(line)) == (0, 1)
    assert warren("audit").out.splitlines()[-1].endswith(line)


def test_files_are_tested_without_being_applied(warren: Run, tmp_path: Path) -> None:
    good, bad = tmp_path / "good.yml", tmp_path / "bad.yml"
    good.write_text("services: {one: {image: web}}")
    bad.write_text("services: {two: {image: web, replicas: 2}, three: {image: web, replicas: 3}}")
    warren(*SMALL, "--message", "no")

    admitted, denied = (warren("admission-policy", "test", "-f", str(f)) for f in (good, bad))

    assert admitted == CliResult(0, "service one: admitted\n", "")
    lines = (f"admission policy small denied service {name}: no\n" for name in ("two", "three"))
    assert denied == CliResult(1, "".join(lines), "")
    assert json.loads(warren("service", "ls", "-o", "json").out) == []


def test_the_verdicts_that_an_upgrade_changes_are_listed(warren: Run) -> None:
    for name, image in (
        ("short", "nginx:1"),
        ("untagged", "a.example/web"),
        ("same", "a.example/b:1"),
    ):
        warren("service", "create", name, image)
    rule = "!service.image.startsWith('nginx') && !service.image.endsWith(':latest')"
    warren(*CREATE, "--require", rule)

    plain = warren("admission-policy", "violations")
    changed = warren("admission-policy", "violations", "--changed", "-o", "json")

    assert "some verdicts of small differ from those of 0.3.0; --changed lists them" in plain.err
    assert [(each["name"], each["reason"].split()[0]) for each in json.loads(changed.out)] == [
        *(("untagged", "violates"), ("short", "passes"))
    ]


def test_an_exemption_is_added_and_removed_without_the_others(warren: Run) -> None:
    warren(*SMALL, "--param", "a", "--param", "b")
    update = ("admission-policy", "update", "small")

    warren(*update, "--param-add", "c", "--param-add", "b", "--param-rm", "a")
    unknown = warren(*update, "--param-rm", "a")

    inspected = warren("admission-policy", "inspect", "small", "-o", "json")
    assert json.loads(inspected.out)["params"] == ["b", "c"]
    assert unknown.err == "warren: --param-rm: 'a' is not in params\n"


def test_the_failure_policy_is_changed_alone(warren: Run, tmp_path: Path) -> None:
    def declare(**keys: object) -> None:
        (tmp_path / "p.yml").write_text(json.dumps({"admission_policies": {"hook": keys}}))
        warren("apply", "-f", str(tmp_path / "p.yml"))

    def stored() -> list[str]:
        found = json.loads(warren("admission-policy", "inspect", "hook", "-o", "json").out)
        return [found["webhook"][key] for key in ("url", "timeout", "failure_policy")]

    declare(kinds="service", webhook={"url": "https://policy.example", "timeout": "5s"})

    warren("admission-policy", "update", "hook", "--failure-policy", "ignore")
    assert stored() == ["https://policy.example", "5s", "ignore"]
    declare(webhook={"failure_policy": "fail"})
    assert stored() == ["https://policy.example", "5s", "fail"]


def test_the_first_example_gives_the_documented_denial(warren: Run, tmp_path: Path) -> None:
    (tmp_path / "policy.yml").write_text(documented.blocks_in("extend/admission.md")[0])
    ((command, output),) = re.findall(r"^\$ warren (service create .*)\n(.*\n)", PAGE, re.M)

    warren("apply", "-f", str(tmp_path / "policy.yml"))

    assert warren(*shlex.split(command)) == CliResult(1, "", output)


def test_the_documented_rules_admit_only_a_service_that_follows_them(
    warren: Run, tmp_path: Path
) -> None:
    table = PAGE.partition("| To require | Write |")[2].partition("\n\n")[0]
    rules = [each.replace("\\|", "|") for each in re.findall(r"\| `(.*)` \|", table)]
    policies = {f"r{n}": {"kinds": "service", "require": each} for n, each in enumerate(rules)}
    web = {"image": "web:1", "labels": {"team": "shop"}, "health": {"tcp": {"port": 80}}}
    web["resources"] = {"limits": {"memory": "1GiB", "cpus": 1}}
    file = tmp_path / "all.yml"
    file.write_text(json.dumps({"admission_policies": policies, "services": {"web": web}}))

    tested = warren("admission-policy", "test", "-f", str(file))

    assert (len(rules), tested.code, tested.err) == (9, 0, "")
    file.write_text(
        json.dumps({"admission_policies": policies, "services": {"web": {"image": "w"}}})
    )
    denied = re.findall(r"policy r(\d)", warren("admission-policy", "test", "-f", str(file)).out)
    assert "".join(denied) == "01235"
