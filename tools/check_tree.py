#!/usr/bin/env python3
"""Checks repository rules: generated code is current, links resolve, and deletions are listed.

The suite `lint/tree` runs it. It prints one line per violation, and exits with 1 if there is any.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import deletions

ROOT = Path(__file__).resolve().parent.parent
POLLING_MODULES = (
    "throttle",
    "problems",
    "feed",
    "conditions",
    "history",
    "client",
    "loop_monitor",
    "one_off_remover",
    "autoscaler",
    "border",
    "border_probe",
    "calls",
    "ingress_monitor",
    "isolation_monitor",
    "sync_loop",
    "reader",
    "master",
    "resets",
    "nftables",
    "mesh",
    "plain_mesh",
    "health_checks",
    "check_program",
    "name_servers",
    "node_checks",
    "notifier",
    "proxy_loop",
    "polling",
    "pruner",
    "publisher",
    "rankings",
    "unbound",
    "volumes",
    "fan_out",
    "sockets",
    "time_slices",
    "watches",
    "worker",
)
"""The daemon modules that sleep between polls or to batch changes, rather than after a failure."""


def main() -> int:
    violations = [
        *stale_generated_files(),
        *todo_comments(),
        *direct_channels(),
        *direct_sleeps(),
        *deletions.unlisted(ROOT),
        *dead_links(),
    ]
    for violation in violations:
        print(violation)
    return 1 if violations else 0


def tracked(*patterns: str) -> Iterator[Path]:
    """Yields the files that match the globs and are not ignored by git."""
    command = ["git", "ls-files", "-co", "--exclude-standard", "--", *patterns]
    output = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout
    return (ROOT / name for name in output.splitlines() if (ROOT / name).is_file())


def stale_generated_files() -> Iterator[str]:
    """Checks that `tools/generate` changes nothing in a copy of the checkout."""
    with tempfile.TemporaryDirectory() as work:
        for path in tracked(":!tests/results.json"):
            copy = Path(work) / path.relative_to(ROOT)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, copy)
        environment = {
            **os.environ,
            "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
            "PYTHONPATH": f"{work}/agent",
            "PYTHONDONTWRITEBYTECODE": "1",
        }
        subprocess.run(
            [f"{work}/tools/generate"], env=environment, check=True, stdout=subprocess.DEVNULL
        )
        for fresh in filter(Path.is_file, Path(work).rglob("*")):
            name = fresh.relative_to(work)
            if not (ROOT / name).exists() or (ROOT / name).read_bytes() != fresh.read_bytes():
                yield f"{name}: stale, run `make generate`"


def todo_comments() -> Iterator[str]:
    """Finds to-do comments, which belong in the issue tracker."""
    for path in tracked(
        "agent/*.py", "plugins/*.py", "tests/*.py", "roles/*.yml", "playbooks/*.yml"
    ):
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if any(word in line for word in ("TO" + "DO", "FIX" + "ME", "X" + "XX")):
                yield f"{path.relative_to(ROOT)}:{number}: {line.strip()}"


def direct_channels() -> Iterator[str]:
    """Checks that channels to managers are opened only by the module that sets keepalives."""
    places = ("agent/warren/api/channels.py", "agent/warren/drivers/")  # Drivers call runtimes.
    for path in tracked("agent/*.py"):
        name = str(path.relative_to(ROOT))
        if not name.startswith(places) and "secure_channel(" in path.read_text():
            yield f"{name}: opens a gRPC channel directly; use warren.api.channels"


def direct_sleeps() -> Iterator[str]:
    """Checks that the daemons retry through `retrying.py`, which backs off exponentially."""
    for path in tracked(
        *(f"agent/warren/{part}/*.py" for part in ("worker", "manager", "drivers"))
    ):
        if path.stem not in POLLING_MODULES and "sleep(" in path.read_text():
            yield f"{path.relative_to(ROOT)}: sleeps; wait with warren.retrying after a failure"


def dead_links() -> Iterator[str]:
    """Checks that links between pages point to existing files and headings."""
    for page in tracked("*.md"):
        for link in re.finditer(r"\]\((?!\w+:)([^)#\s]*)#?([^)\s]*)\)", _prose(page)):
            target = page.parent / link[1] if link[1] else page
            if not target.exists():
                yield f"{page.relative_to(ROOT)}: {link[1]} does not exist"
            elif link[2] and link[2] not in _anchors(target):
                yield f"{page.relative_to(ROOT)}: {target.name} has no heading #{link[2]}"


def _prose(page: Path) -> str:
    return re.sub(r"^```.*?^```", "", page.read_text(), flags=re.DOTALL | re.MULTILINE)


def _anchors(page: Path) -> set[str]:
    """Returns the anchors that GitHub generates for the page's headings."""
    headings = re.findall(r"^#+ +(.+?) *$", _prose(page), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", each.lower()).replace(" ", "-") for each in headings}


if __name__ == "__main__":
    sys.exit(main())
