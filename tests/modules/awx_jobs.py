"""Runs playbooks through ansible-runner, as AWX jobs do. One process serves many jobs.

`python3 awx_jobs.py DIRECTORY PROJECT` reads one job per line and prints its result. The user who
runs it may write only to DIRECTORY. Ansible is preloaded unless the job is `cold`.
"""

import json
import os
import sys
import tempfile
from pathlib import Path
from typing import Any

import ansible_runner
import yaml

from tests.harness.fast_start import warm_python

CALLBACKS = Path(ansible_runner.__file__).parent / "display_callback" / "callback"
COLD = '#!/bin/sh\nexec {python} -m ansible playbook "$@"\n'


class UnsafeText(str):
    """Text from a survey or an earlier job, which AWX marks so that it is never templated."""


yaml.SafeDumper.add_representer(
    UnsafeText, lambda dumper, text: dumper.represent_scalar("!unsafe", str(text))
)


def main(directory: Path, project: str) -> None:
    warm, cold = directory / "warm", directory / "cold"
    for path in (warm, cold):
        path.mkdir()
    command = cold / warm_python.ANSIBLE_PLAYBOOK
    command.write_text(COLD.format(python=sys.executable))
    command.chmod(0o755)
    os.environ["ANSIBLE_CALLBACK_PLUGINS"] = str(CALLBACKS)  # Ansible reads this on import.
    with warm_python.installed(warm, os.environ):
        print("ready", flush=True)
        for line in sys.stdin:
            job = json.loads(line)
            commands = cold if job["cold"] else warm
            variables = {"PATH": f"{commands}:{os.environ['PATH']}", **job["environment"]}
            print(json.dumps(run(directory, project, job, variables)), flush=True)


def run(
    directory: Path, project: str, job: dict[str, Any], environment: dict[str, str]
) -> dict[str, Any]:
    """Runs a job. The result has the text of all `events`, and `set_stats` data in `handed_on`."""
    private = Path(tempfile.mkdtemp(dir=directory))
    (private / "env").mkdir()
    (private / "inventory").mkdir()
    answers = {name: _unsafe(value) for name, value in job["answers"].items()}
    variables = yaml.safe_dump({**job["extra_vars"], **answers})
    (private / "env" / "extravars").write_text(variables)
    (private / "inventory" / "hosts.yml").write_text(json.dumps(job["inventory"]))
    ran = ansible_runner.run(
        private_data_dir=str(private),
        project_dir=project,
        playbook=job["playbook"],
        ident="job",
        cmdline=" ".join(job["flags"]) or None,
        envvars=environment,
        quiet=True,
    )
    events = list(ran.events)
    ends = [each["event_data"] for each in events if each["event"] == "playbook_on_stats"]
    return {
        "code": ran.rc,
        "events": json.dumps(events, ensure_ascii=False),
        "output": "".join(each["stdout"] + "\n" for each in events if each["stdout"]),
        "handed_on": ends[0].get("artifact_data", {}) if ends else {},
    }


def _unsafe(value: Any) -> Any:
    """Marks all strings in the value as unsafe, as AWX does."""
    match value:
        case str():
            return UnsafeText(value)
        case list():
            return [_unsafe(each) for each in value]
        case dict():
            return {key: _unsafe(each) for key, each in value.items()}
        case _:
            return value


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2])
