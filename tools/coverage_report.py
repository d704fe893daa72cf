#!/usr/bin/env python3
"""Prints line and branch coverage by package from the JSON report of coverage.py.

`make coverage` runs it. It exits with 1 if the agent misses its target.
"""

import json
import sys
from collections import Counter, defaultdict
from pathlib import Path

AGENT = "agent/warren"
TARGET_PERCENT = 80
KINDS = (("covered_lines", "num_statements"), ("covered_branches", "num_branches"))


def main(report: Path) -> int:
    totals: dict[str, Counter[str]] = defaultdict(Counter)
    for name, file in json.loads(report.read_text())["files"].items():
        top = AGENT if name.startswith(AGENT) else "plugins"
        package, slash, _ = name.removeprefix(f"{top}/").partition("/")
        for row in (top, f"{top}/{package if slash else '*.py'}"):
            totals[row].update({key: file["summary"][key] for kind in KINDS for key in kind})
    print(f"{'Package':<28}{'Statements':>11}{'Lines':>9}{'Branches':>10}")
    for row, counts in sorted(totals.items()):
        lines, branches = _percentages(counts)
        print(f"{row:<28}{counts['num_statements']:>11,}{lines:>7.1f} %{branches:>8.1f} %")
    if min(_percentages(totals[AGENT])) <= TARGET_PERCENT:
        print(f"coverage: the target for {AGENT} is above {TARGET_PERCENT} %", file=sys.stderr)
        return 1
    return 0


def _percentages(counts: Counter[str]) -> list[float]:
    return [100 * counts[part] / counts[whole] if counts[whole] else 100 for part, whole in KINDS]


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])))
