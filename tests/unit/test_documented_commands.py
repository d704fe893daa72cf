"""Checks that the commands, options and make targets in the documentation exist.

Commands in code blocks must parse. Inline code can contain placeholders, so only its command words
and options are checked. What the commands do is tested elsewhere.
"""

import argparse
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from warren.cli.main import build_parser

ROOT = Path(__file__).resolve().parents[2]
PAGES = [ROOT / name for name in ("README.md", "SECURITY.md", "CONTRIBUTING.md")]
PAGES += sorted(
    page for name in ("docs", "examples", "extensions") for page in (ROOT / name).rglob("*.md")
)
BLOCK = re.compile(r"^ *```(\w*)\n(.*?)^ *```", re.MULTILINE | re.DOTALL)
_SHELLS = ("", "sh", "bash", "console")
SPAN = re.compile(r"`([^`]+)`")
_QUOTED = re.compile(r"'[^']*'|\"[^\"]*\"")
_INLINE_COMMAND = re.compile(r"(?:^|[(|&] ?)warren ((?:(?! [|&>] |[()]).)+)")
_COMMAND_WORD = re.compile(r"[a-z][a-z-]*")
_OPTION = re.compile(r"(?:^|[\[|])(--?[a-zA-Z][\w-]*)")
_YAML = re.compile(r"^```ya?ml\n(.*?)^```", re.MULTILINE | re.DOTALL)


def commands(program: str) -> Iterator[tuple[str, list[str]]]:
    """Yields the location and the arguments of each call of `program` in a shell code block."""
    for page in PAGES:
        for line in shell_lines(page.read_text()):
            if line.startswith(f"{program} "):
                call = re.split(r"\s[|&<>]", re.sub(r"\$\([^()]*\)", "VALUE", line))[0]
                yield f"{page.name}: {line}", shlex.split(call, comments=True)[1:]


def shell_lines(text: str) -> Iterator[str]:
    """Yields the lines of shell code blocks, without prompts, variables and line continuations."""
    for language, block in BLOCK.findall(text):
        if language in _SHELLS:
            for line in block.replace("\\\n", " ").splitlines():
                yield re.sub(r"^(\$ )?([A-Z_]+=[^\s\"(]* )*", "", line.strip())


def inline_commands(text: str) -> Iterator[str]:
    """Yields the arguments of each `warren` command in the inline code of prose and tables."""
    for span in SPAN.findall(BLOCK.sub("", text)):
        unquoted = _QUOTED.sub("TEXT", span.replace("\\|", "|"))
        yield from _INLINE_COMMAND.findall(" ".join(unquoted.split()))


def unknown_words(parser: argparse.ArgumentParser, words: list[str]) -> Iterator[str]:
    """Yields the command words and options that the parser does not have.

    `a|b` names alternatives. The check stops at `--`, and at a placeholder for a command word.
    """
    subcommands = next(
        (each.choices for each in parser._actions if isinstance(each, argparse._SubParsersAction)),
        None,
    )
    is_value = False
    for index, word in enumerate(words):
        if word == "--" or parser.prog == "warren playbook":  # Its options are Ansible's.
            return
        if options := _OPTION.findall(word.replace("[no-]", "no-")):
            known = parser._option_string_actions
            yield from (name for each in options for name in split(each) if name not in known)
            is_value = "=" not in word and options[-1] in known and known[options[-1]].nargs != 0
        elif is_value:
            is_value = False
        elif subcommands is not None:
            for name in word.split("|"):
                if name in subcommands:
                    yield from unknown_words(subcommands[name], words[index + 1 :])
                elif _COMMAND_WORD.fullmatch(name):
                    yield name
            return


def split(option: str) -> list[str]:
    """Splits combined short options, such as `-it`."""
    return [option] if option.startswith("--") else [f"-{letter}" for letter in option[1:]]


def test_inline_commands_exist() -> None:
    parser = build_parser()
    found = [(page, each) for page in PAGES for each in inline_commands(page.read_text())]

    unknown = [
        f"{page.relative_to(ROOT)}: warren {command}: {word}"
        for page, command in found
        for word in unknown_words(parser, command.split())
    ]

    assert found
    assert unknown == []


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("`warren drift`", ["drift"]),
        ("`warren service\nrollback NAME`", ["rollback"]),
        (r"`warren secret create\|renew NAME`", ["renew"]),
        (r"`warren top [NAME…] [--services\|--hosts]`", ["--hosts"]),
        ("`warren task stop $(warren ps --ids)`", ["--ids"]),
        ("`warren compose -f FILE -p shop begin`", ["begin"]),
        ("`warren node update NODE [--[no-]edge] …`", []),
        ("`warren exec -it web -- ls --all`", []),
        ("`warren ps -q | xargs -n2 echo`", []),
        ("`warren job run migrate --args 'up --fast'`", []),
        ("`warren COMMAND --help`", []),
    ],
)
def test_finds_unknown_words_in_inline_code(text: str, expected: list[str]) -> None:
    parser = build_parser()

    found = [word for each in inline_commands(text) for word in unknown_words(parser, each.split())]

    assert found == expected


def test_finds_a_shell_block_after_a_yaml_block() -> None:
    text = "```yaml\nname: web\n```\n\nThen:\n\n```\n$ warren ls\n```\n"

    assert list(shell_lines(text)) == ["warren ls"]


def test_commands_in_code_blocks_parse(capsys: pytest.CaptureFixture[str]) -> None:
    parser, rejected = build_parser(), []
    for where, words in commands("warren"):
        try:
            parser.parse_args(words)
        except SystemExit as end:
            if end.code:
                rejected.append((where, capsys.readouterr().err.strip()))

    assert rejected == []


def test_documented_make_targets_exist() -> None:
    targets = set(re.findall(r"^([a-z-]+):", (ROOT / "Makefile").read_text(), re.MULTILINE))
    named = [(where, words[0]) for where, words in commands("make") if words[0] != "-C"]

    assert named
    assert [(where, name) for where, name in named if name not in targets] == []


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("release", ["setup", "test-core", "test-release", "release"]),
        ("bundles", ["release-bundles"]),
        ("test", ["test-without-hosts"]),
    ],
)
def test_make_targets_of_the_workflows_exist(name: str, expected: list[str]) -> None:
    targets = set(re.findall(r"^([a-z-]+):", (ROOT / "Makefile").read_text(), re.MULTILINE))
    workflow = yaml.safe_load((ROOT / f".github/workflows/{name}.yml").read_text())
    jobs = workflow["jobs"].values()
    steps = [step.get("run", "") for job in jobs for step in job.get("steps", ())]

    called = re.findall(r"^make ([a-z-]+)", "\n".join(steps), re.MULTILINE)

    assert called == expected
    assert set(called) <= targets


def test_yaml_blocks_parse() -> None:
    blocks = [(page.name, block) for page in PAGES for block in _YAML.findall(page.read_text())]
    rejected = []
    for page, block in blocks:
        try:
            list(yaml.safe_load_all(block))
        except yaml.YAMLError as error:
            rejected.append((page, str(error)))

    assert blocks
    assert rejected == []
