#!/usr/bin/env python3
"""Lints the dashboard's JavaScript with Deno, and exits with 1 if it has a problem."""

import json
import os
import subprocess
import sys
from pathlib import Path

FILES = Path(__file__).resolve().parents[1] / "agent/warren/manager/gateway/dashboard/files"
RULES = ("--rules-include=no-undef", "--rules-exclude=require-await")
BROWSER_GLOBALS = (
    *("document", "getSelection", "history", "matchMedia", "PopStateEvent"),
    *("requestAnimationFrame", "ResizeObserver", "scrollTo", "visualViewport"),
)
"""Deno knows only its own globals, and cannot be given more."""


def problems(directory: Path) -> list[str]:
    own = [path.name for path in directory.glob("*.js") if path.name != "preact.js"]
    done = subprocess.run(
        ["deno", "lint", "--json", *RULES, *own],
        cwd=directory,
        env={**os.environ, "DENO_NO_UPDATE_CHECK": "1"},
        stdout=subprocess.PIPE,
    )
    report = json.loads(done.stdout)
    allowed = {f"{name} is not defined" for name in BROWSER_GLOBALS}
    return [error["message"] for error in report["errors"]] + [
        f"{Path(each['filename']).name}:{each['range']['start']['line']}: {each['message']}"
        for each in report["diagnostics"]
        if each["message"] not in allowed
    ]


if __name__ == "__main__":
    sys.exit("\n".join(problems(FILES)) or 0)
