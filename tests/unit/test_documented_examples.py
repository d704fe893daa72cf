"""Checks that the examples in the user documentation need nothing but the package of pipx.

An example is a command in a shell block or in inline code. It is checked in a directory that has
only what `warren examples` copies. tests/packaging repeats this with the built wheel.

Only what needs a clone by its nature is exempt: the pages in `IN_A_CLONE`, commands on the demo's
inventory, a block that clones the repository itself, inline `make` targets, which name the source
of a measurement, and the two sections that explain how a checkout differs.
"""

import re
import shlex
import shutil
import sysconfig
import tomllib
from collections.abc import Iterator
from pathlib import Path

import pytest
from warren.cli.commands import playbook
from warren.cli.main import main
from warren.installer import playbooks
from warren.model.errors import NotFound

from tests.harness import ROOT
from tests.unit.test_documented_commands import BLOCK, PAGES, SPAN, shell_lines

IN_A_CLONE = (
    "CONTRIBUTING.md",
    "docs/internals/",
    "docs/reference/benchmarks.md",
    "docs/start/tutorial.md",
    "examples/hardened-hello/",
)
"""The pages for developers, and those that run on the local hosts of a clone."""
_ABOUT_CHECKOUTS = re.compile(
    r"\n## (Install in a checkout|Run playbooks)\n.*?(?=\n## )", re.DOTALL
)
_SHIPPED = re.compile(rf"(?<![\w./-])(?:{'|'.join(playbook.EXAMPLES)})/[\w./-]*")
_CHECKOUT = re.compile(r"(?<![\w./-])(?:\./agent|(?:tools|tests|dist|playbooks|roles)/[\w./-]*)")
_INPUT = re.compile(r"(?:-e @|(?:apply|create|test) -f |ansible-playbook )([a-z][\w./-]*\.ya?ml)")


def problems(text: str, ansible: playbooks.Ansible) -> Iterator[str]:
    """Yields what keeps a page's examples from running in the working directory."""
    text = _ABOUT_CHECKOUTS.sub("", text)
    blocks = [each[0] for each in BLOCK.finditer(text)]
    lines = [line for each in blocks if "git clone " not in each for line in shell_lines(each)]
    spans = [" ".join(span.split()) for span in SPAN.findall(BLOCK.sub("", text))]
    inline = [span for span in spans if re.match(r"(warren|ansible-playbook|pip) \S", span)]
    commands = [each for each in lines + inline if "inventory/demo" not in each]
    for command in commands:
        yield from (f"{command}: {each}" for each in _command_problems(command, text, ansible))
    for path in _SHIPPED.findall(" ".join(commands + spans)):
        if not Path(path.rstrip(".")).exists():
            yield f"{path} is not in the package"
    if _SHIPPED.search(" ".join(commands)) and "warren examples" not in text:
        yield "the page does not say that warren examples provides its files"


def _command_problems(command: str, page: str, ansible: playbooks.Ansible) -> Iterator[str]:
    if command.startswith("make ") or _CHECKOUT.search(command):
        yield "needs a checkout"
    if re.search(r"ansible-playbook\b.*(\.yml|warren\.core\.)", command):
        yield "write it with warren playbook"
    for name in re.findall(r"warren playbook ([a-z][\w./-]*)", command):
        try:
            playbook.playbook_of(name, ansible)
        except NotFound:
            if not _is_introduced(name, page):
                yield f"there is no playbook {name}"
    for name in _INPUT.findall(command):
        if not _SHIPPED.match(name) and not _is_introduced(name, page):
            yield f"the page does not say what {name} is"


def _is_introduced(file: str, page: str) -> bool:
    """Returns True if the page names the file in its text or a comment, or writes it."""
    return bool(re.search(rf"(`|# |> ?|--file |-o ){re.escape(file)}\b", page)) and "." in file


def all_problems(ansible: playbooks.Ansible) -> list[str]:
    pages = {str(page.relative_to(ROOT)): page for page in PAGES}
    return [
        f"{name}: {problem}"
        for name, page in pages.items()
        if not name.startswith(IN_A_CLONE)
        for problem in problems(page.read_text(), ansible)
    ]


@pytest.fixture
def installed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> playbooks.Ansible:
    """Lays out the wheel's collection, and enters a directory after `warren examples`."""
    wheel = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["hatch"]["build"]
    for source, target in wheel["targets"]["wheel"]["force-include"].items():
        if source in ("playbooks", *playbook.EXAMPLES):
            shutil.copytree(ROOT / source, tmp_path / target)
    ansible = playbooks.Ansible(scripts=Path(sysconfig.get_path("scripts")), collections=tmp_path)
    monkeypatch.setattr(playbooks, "find", lambda **_: ansible)
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")
    assert main(["examples"]) == 0
    return ansible


def test_every_example_runs_without_a_checkout(installed: playbooks.Ansible) -> None:
    assert all_problems(installed) == []


def test_ansible_accepts_the_options_of_the_examples() -> None:
    from ansible.cli.playbook import PlaybookCLI

    cli = PlaybookCLI(["ansible-playbook"])
    cli.init_parser()
    lines = (line for page in PAGES for line in shell_lines(page.read_text()))
    calls = [shlex.split(each, comments=True) for each in lines if each.startswith("warren playb")]

    unknown = [word for call in calls for word in cli.parser.parse_known_args(call[2:])[1]]

    assert calls
    assert unknown == []


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("```\nansible-playbook -i mine site.yml\n```", "write it with warren playbook"),
        ("Run `warren playbook\nsight`.", "there is no playbook sight"),
        ("```sh\nA=b warren playbook site -e @a.yml\n```", "does not say what a.yml is"),
        ("`warren examples` has `examples/absent.yml`.", "is not in the package"),
        ("`warren apply -f examples/web.yml`", "does not say that warren examples provides"),
        ("```\nmake release\n```", "needs a checkout"),
        ("`pip install ./agent`", "needs a checkout"),
    ],
)
def test_finds_an_example_that_would_fail(
    installed: playbooks.Ansible, text: str, problem: str
) -> None:
    assert any(problem in each for each in problems(text, installed))
