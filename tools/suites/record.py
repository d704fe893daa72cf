"""Reads and writes the last result of each suite.

Each result has a checksum, so that an edit by hand is noticed and does not count as a pass. The
checksum is no protection against someone who wants to forge a result.
"""

import fcntl
import hashlib
import json
from dataclasses import asdict, dataclass
from pathlib import Path

from tools.suites.table import SuiteError

RECORD = "tests/results.json"


@dataclass(frozen=True, slots=True, kw_only=True)
class Result:
    passed: bool
    flaky: bool
    """True if the suite has both passed and failed with these inputs."""
    seconds: int
    date: str
    commit: str
    key: str
    """The hash of the suite's inputs."""


def read(root: Path) -> dict[str, Result]:
    """Returns the results by suite, except those that the runner did not write."""
    try:
        entries = json.loads((root / RECORD).read_text())
        return {
            name: Result(**entry)
            for name, entry in entries.items()
            if entry.pop("checksum", "") == _checksum(name, entry)
        }
    except FileNotFoundError:
        return {}
    except (ValueError, AttributeError, TypeError) as error:
        advice = f"restore it with `git checkout HEAD {RECORD}`, or delete it"
        raise SuiteError(f"{RECORD} is not a record of results ({error}); {advice}") from error


def add(root: Path, name: str, result: Result) -> None:
    """Stores one result atomically, and keeps those that concurrent runs have stored."""
    (root / "dist").mkdir(exist_ok=True)
    with (root / "dist/results.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        entries = {suite: asdict(each) for suite, each in (read(root) | {name: result}).items()}
        lines = [
            f"{json.dumps(suite)}: {json.dumps(entry | {'checksum': _checksum(suite, entry)})}"
            for suite, entry in sorted(entries.items())
        ]
        part = root / "dist/results.part"  # In tests/, it would be an input of the running suites.
        part.write_text("{\n" + ",\n".join(lines) + "\n}\n")
        part.replace(root / RECORD)


def _checksum(name: str, entry: object) -> str:
    return hashlib.sha256(json.dumps([name, entry], sort_keys=True).encode()).hexdigest()[:8]
