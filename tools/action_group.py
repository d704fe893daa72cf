#!/usr/bin/env python3
"""Lists the modules of the action group in meta/runtime.yml. `tools/generate` runs it."""

from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
FILE = ROOT / "meta/runtime.yml"
GROUP = "\n  warren:\n"
FRAGMENT = "- warren.core.attributes.actiongroup\n"


def main() -> None:
    modules = sorted((ROOT / "plugins/modules").glob("*.py"))
    members = "".join(f"    - {path.stem}\n" for path in modules if FRAGMENT in path.read_text())
    FILE.write_text(FILE.read_text().partition(GROUP)[0] + GROUP + members)


if __name__ == "__main__":
    main()
