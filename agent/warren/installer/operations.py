"""Runs a playbook of the collection for a command, such as site.yml for `warren init`.

Variables and passwords reach Ansible in private files, never on its command line.
"""

import contextlib
import json
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from warren.client import contexts
from warren.installer import playbooks
from warren.installer.probes import Login
from warren.model.errors import FailedPrecondition

Runner = Callable[[Sequence[str], Callable[[playbooks.Run], None], str], playbooks.Run]
"""Takes further arguments for Ansible, a receiver of progress, and the advice for a failure."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Operation:
    """A playbook with its extra variables."""

    command: str = "init"
    """The command, after which the log is named."""
    playbook: str = playbooks.SITE
    variables: Mapping[str, Any] = field(default_factory=dict)
    """Values that Ansible takes literally, even if they look like templates."""
    files: Sequence[str] = ()
    """Files of variables, which Ansible reads itself because they may be encrypted."""

    def log(self, cluster: str) -> Path:
        """Returns the file with Ansible's output from the latest run."""
        return contexts.directory().absolute() / "logs" / f"{self.command}-{cluster}.log"

    @contextlib.contextmanager
    def runner(self, ansible: playbooks.Ansible, login: Login, cluster: str) -> Iterator[Runner]:
        """Provides a function that runs the playbook. All its runs share one new log."""
        path = self.log(cluster)
        try:
            contexts.write_private(path, "")
            log = path.open("a", encoding="utf-8")
        except OSError as error:
            raise FailedPrecondition(f"cannot write {path}: {error.strerror}") from error
        with log, tempfile.TemporaryDirectory() as work:
            own = self._arguments(login, Path(work))

            def run(
                arguments: Sequence[str], report: Callable[[playbooks.Run], None], advice: str
            ) -> playbooks.Run:
                try:
                    return playbooks.run(ansible, [*arguments, *own], log, report)
                except FailedPrecondition as error:
                    hints = "; ".join(filter(None, (advice, f"the log is {path}")))
                    raise FailedPrecondition(f"{error} ({hints})") from None

            yield run

    def _arguments(self, login: Login, work: Path) -> list[str]:
        literal = {name: _literal(value) for name, value in self.variables.items()}
        (work / "variables.json").write_text(json.dumps(literal, default=str))
        arguments = [self.playbook]
        for file in (*self.files, work / "variables.json"):
            arguments += ["-e", f"@{file}"]
        if login.sudo_password:
            (work / "sudo").write_text(login.sudo_password)
            arguments += ["--become-password-file", str(work / "sudo")]
        if login.accept_keys:
            arguments.append("--ssh-extra-args=-oStrictHostKeyChecking=accept-new")
        return arguments


def _literal(value: Any) -> Any:
    """Marks the strings in a value, so that Ansible does not evaluate them as templates."""
    match value:
        case str():
            return {"__ansible_unsafe": value}
        case list():
            return [_literal(each) for each in value]
        case dict():
            return {key: _literal(each) for key, each in value.items()}
    return value
