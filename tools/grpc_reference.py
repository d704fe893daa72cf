#!/usr/bin/env python3
"""Writes the method tables of docs/reference/grpc.md. `tools/generate` runs it.

warren.proto provides the signatures and the comments above them, and api/methods.py the roles, the
routing and the retry policy. The text above the marker is written by hand.
"""

import re
from collections.abc import Iterator
from pathlib import Path

from warren.api import methods
from warren.api.methods import Method

ROOT = Path(__file__).resolve().parent.parent
SCHEMA = ROOT / "agent/warren/api/warren.proto"
PAGE = ROOT / "docs/reference/grpc.md"
MARKER = "<!-- tools/grpc_reference.py generates the rest of this page. -->\n"

_USER_ROLES = (methods.VIEWER, methods.PLANNER, methods.DEPLOYER, methods.OPERATOR)
"""Each of these roles may call everything that the one before it may."""
_SERVICE = re.compile(r"^service (\w+) \{\n(.*?)^\}", re.MULTILINE | re.DOTALL)
_RPC = re.compile(r"((?:^ *//.*\n)*) *rpc (\w+)\((.+?)\)\s+returns \((.+?)\)", re.MULTILINE)


def main() -> None:
    head = PAGE.read_text().partition(MARKER)[0]
    PAGE.write_text(head + MARKER + "\n".join(lines(SCHEMA.read_text())) + "\n")


def lines(schema: str) -> Iterator[str]:
    """Yields a heading and a table for each service of the schema."""
    for service, body in _SERVICE.findall(schema):
        yield f"\n### {service}\n"
        yield "| Method | Request | Response | Role | Served by | Retry | Notes |"
        yield "|---" * 7 + "|"
        for comment, name, request, response in _RPC.findall(body):
            # A new method's code is generated before it gets its row. A test requires the row.
            if not (method := methods.BY_NAME.get((service, name))):
                continue
            cells = (
                *(f"`{each}`" for each in (name, request, response)),
                _roles(method),
                "leader" if method.leader else "called manager",
                _retry(method),
                " ".join(word for word in comment.split() if word != "//"),
            )
            yield f"| {' | '.join(cells)}".rstrip() + " |"


def _roles(method: Method) -> str:
    if not method.callers:
        return "anyone"
    users = [role for role in _USER_ROLES if role in method.callers]
    others = method.callers - {*users, methods.MANAGER} if users else method.callers
    limited = ["limited deployer"] if method.enters_tasks else []
    return ", ".join([*users[:1], *sorted(others), *limited])


def _retry(method: Method) -> str:
    if not method.repeatable:
        return "no"
    if method.resumable:
        return "reopen"
    return "with key" if method.changes else "yes"


if __name__ == "__main__":
    main()
