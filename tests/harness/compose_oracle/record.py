#!/usr/bin/env python3
"""Records how Docker Compose's own library loads the cases in tests/unit/compose/cases.

Each case is a directory of Compose files, with a `build_request.json` if it needs options other
than the defaults. The result is written to the same directory, whose path is replaced by /project.
Requires Go:

    tests/harness/compose_oracle/record.py [CASE...]
"""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
CASES = HERE.parents[1] / "unit/compose/cases"
PLACE = "/project"
HOME = "/home/somebody"


def main() -> None:
    chosen = [CASES / name for name in sys.argv[1:]] or sorted(CASES.iterdir())
    for case, answer in zip(
        chosen, run_oracle([build_request(case) for case in chosen]), strict=True
    ):
        text = json.dumps(normalize(answer), indent=2, sort_keys=True, ensure_ascii=False)
        (case / "answer.json").write_text(text.replace(str(case), PLACE) + "\n")
        print(case.name, answer.get("error", ""))


def build_request(case: Path) -> dict[str, Any]:
    """Returns the request for a case, with the absolute paths that the library requires."""
    file = case / "question.json"
    asked = json.loads(file.read_text()) if file.exists() else {}
    for key in ("files", "env_files"):
        asked[key] = [str(case / name) for name in asked.get(key, [])]
    return {"directory": str(case), **asked}


def run_oracle(questions: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Runs the Go program and returns one response for each request."""
    lines = "\n".join(json.dumps(each) for each in questions)
    program = ["go", "run", "."]
    places = {name: go_directory(name) for name in ("GOPATH", "GOCACHE")}
    environment = {**os.environ, "HOME": HOME, **places}
    done = subprocess.run(
        program, cwd=HERE, env=environment, input=lines, text=True, check=True, capture_output=True
    )
    return [json.loads(line) for line in done.stdout.splitlines()]


def go_directory(name: str) -> str:
    """Returns a directory from `go env`, whose default would otherwise depend on HOME."""
    done = subprocess.run(["go", "env", name], check=True, capture_output=True, text=True)
    return done.stdout.strip()


def normalize(answer: dict[str, Any]) -> dict[str, Any]:
    """Removes what `Project` omits: user extensions, and label files that are already merged into
    the labels.
    """
    project = answer.get("project", {})
    for service in project.get("services", {}).values():
        service.pop("label_file", None)
    for key in [key for key in project if key.startswith("x-")]:
        del project[key]
    return answer


if __name__ == "__main__":
    main()
