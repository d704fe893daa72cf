"""Checks that no example hands out an operator's credential by leaving out the role."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FILES = [
    path
    for pattern in ("*.md", "action.yml", "docs/**/*.md", "examples/**/*", "extensions/**/*.md")
    for path in sorted(ROOT.glob(pattern))
    if path.is_file()
]
FILES.append(ROOT / "plugins/modules/warren_access.py")
NEED_OPERATOR = {"docs/extend/awx.md"}
"""The pages whose credential also runs the playbooks that maintain the cluster."""
_COMMAND = re.compile(r"warren (?:access (?:issue|create)|token create) (?:\\\n|[^`\n])+")
_TASK = re.compile(r"^( *)(?:- )?(?:warren\.core\.)?warren_access:.*\n(?:\1 .*\n)*", re.MULTILINE)
_ROLE = re.compile(r"(?:--role[ =]|\brole: )(\w+)")


def examples() -> list[tuple[str, str]]:
    """Returns the file and the text of each example that issues a credential."""
    return [
        (str(path.relative_to(ROOT)), found[0])
        for path in FILES
        for pattern in (_COMMAND, _TASK)
        for found in pattern.finditer(path.read_text(errors="replace"))
        if "state: absent" not in found[0]
    ]


def test_every_example_names_a_role_and_only_maintenance_gets_an_operator() -> None:
    roles = [(file, text, _ROLE.findall(text)) for file, text in examples()]

    assert [(file, text) for file, text, role in roles if not role] == []
    assert {file for file, _, role in roles if "operator" in role} == NEED_OPERATOR
