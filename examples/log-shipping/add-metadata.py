#!/usr/bin/python3
"""Turns a line of a task's log into a JSON record with the task's metadata.

rsyslog's mmexternal module runs this program, sends it one message per line, and reads one reply
for each. The program is needed because rsyslog cannot look up values in a file for each directory.
"""

import json
import sys
from pathlib import Path
from typing import Any

TASKS_MAX = 10_000
known: dict[Path, dict[str, Any]] = {}


def metadata_of(directory: Path) -> dict[str, Any]:
    """Returns the current metadata, or the last known one if the task has been removed."""
    if len(known) > TASKS_MAX:
        del known[next(iter(known))]
    try:
        known[directory] = json.loads((directory / "metadata.json").read_bytes())
    except (OSError, ValueError):
        return known.get(directory, {})
    return known[directory]


def main() -> None:
    for line in sys.stdin.buffer:
        message = json.loads(line.decode(errors="replace"), strict=False)
        path = Path(message["$!"]["metadata"]["filename"])
        time, stream, flag, text = [*message["msg"].split(" ", 3), "", "", ""][:4]
        record = {"time": time, "stream": stream, "message": text, "partial": flag == "P"}
        record |= {"file": str(path), **metadata_of(path.parent)}
        print(json.dumps({"msg": json.dumps(record)}), flush=True)


if __name__ == "__main__":
    main()
