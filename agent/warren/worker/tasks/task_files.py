"""Holds the secrets and configs of this node's tasks, and writes them out before each start.

Managers send the files. Registry secrets are used only for pulls and are not mounted.

The driver caches what was received, and keeps secrets only in memory. An agent restart therefore
loses nothing, even without managers. A reboot loses the secrets, and a task that needs one waits
until a manager sends it again.
"""

import logging
from collections.abc import Callable, Iterable, Mapping

from warren.api import convert, warren_pb2
from warren.core.specs import file_references, placeholders, security_specs
from warren.core.specs.placeholders import NodeFacts
from warren.core.tasks import secret_variables
from warren.core.tasks.lifecycle import Event
from warren.daemon_log import about_task
from warren.drivers.files.protocols import PlacedFile, TaskFiles
from warren.drivers.host.protocols import Mount
from warren.model import registries
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.secrets import ConfigReference, FileKey, FileKind, Reference, TaskFile
from warren.model.services import RegistryAuth, TaskTemplate
from warren.model.tasks import Task
from warren.state import references
from warren.worker.notify import Notifier

log = logging.getLogger(__name__)

_NOT_RECEIVED = "no manager has sent it since this host booted"
_LOCKED = "the managers are locked (warren cluster unlock)"


class TaskFileStore:
    """Holds the secrets and configs of one node."""

    def __init__(self, driver: TaskFiles, node: Callable[[], NodeFacts]) -> None:
        self._driver = driver
        self._node = node
        self._known = {file.key: file for file in driver.kept()}
        self._pull_secrets = _newest(self._known)
        """The version of each registry secret to pull with, by name. Until a manager specifies one,
        it is the latest cached version.
        """
        self._locked = frozenset[FileKey]()
        """The files that the manager cannot send until it is unlocked."""
        self._notifier = Notifier()

    def take(self, message: warren_pb2.TaskFiles) -> None:
        """Stores files from a manager, which arrive before the tasks that refer to them."""
        for each in message.files:
            file = convert.from_message(each, TaskFile)
            if file.error:
                log.warning("%s", file.error)
            else:
                self._cache(file)
            self._known[file.key] = file
            self._track_pull_secret(file)
        self._locked |= {convert.from_message(each, FileKey) for each in message.locked}
        self._locked -= self._known.keys()
        self._notifier.notify_all()

    def retain(self, tasks: Iterable[Task], served: Mapping[str, int] | None = None) -> None:
        """Discards the files that no task or route needs.

        `served` maps the names of the secrets that routes use to their versions.
        """
        templates = [task.template for task in tasks if not task.status.state.terminal]
        placeable = frozenset[FileKey]().union(*map(references.keys_of, templates))
        placeable |= {_secret(name, number) for name, number in (served or {}).items()}
        names = {name for template in templates for name in references.pull_secrets(template)}
        self._pull_secrets = {
            name: key for name, key in self._pull_secrets.items() if name in names
        }
        pulled = {key for key in self._locked if key.name in names}
        self._locked &= placeable | pulled
        for key in self._known.keys() - placeable - set(self._pull_secrets.values()):
            self._discard(key)

    def secret(self, name: str, number: int) -> bytes | None:
        """Returns a secret version for routes, or None if it is unknown or cannot be decrypted."""
        file = self._known.get(_secret(name, number))
        return file.data if file is not None and not file.error else None

    def credentials(self, template: TaskTemplate) -> RegistryAuth:
        """Returns the credentials for the template's image, or raises FailedPrecondition."""
        name = template.registry_secret
        file = self._known[self._pull_secrets[name]]
        if file.error:
            raise FailedPrecondition(file.error)
        result = registries.credentials(file.data, template.image)
        if isinstance(result, str):
            message = f"image {template.image} cannot be pulled: secret {name} {result}"
            raise FailedPrecondition(message)
        return result

    def missing_credentials(self, template: TaskTemplate) -> str:
        """Returns a message that says what a pull is waiting for, or "" if it can proceed."""
        name = template.registry_secret
        if not name or self._pull_secrets.get(name) in self._known:
            return ""
        reason = _LOCKED if name in {key.name for key in self._locked} else _NOT_RECEIVED
        return f"waiting for secret {name} to pull {template.image}: {reason}"

    async def wait_credentials(self, template: TaskTemplate, report: Callable[[str], None]) -> None:
        """Waits until the credentials are available, and reports each new reason for the wait."""
        await self._notifier.wait_complete(lambda: self.missing_credentials(template), report)

    def missing(self, template: TaskTemplate) -> str:
        """Returns a message that says what a start is waiting for, or "" if it can proceed."""
        for reference in references.all_of(template):
            key = references.key_of(reference)
            if key not in self._known:
                return f"waiting for {key}: {_LOCKED if key in self._locked else _NOT_RECEIVED}"
        return ""

    async def wait(self, template: TaskTemplate, report: Callable[[str], None]) -> None:
        """Waits until all files are available, and reports each new reason for the wait."""
        await self._notifier.wait_complete(lambda: self.missing(template), report)

    def place(self, task: Task, container: str = "") -> tuple[Mount, ...]:
        """Writes a container's files and returns its mounts. The task has that container's view.

        Raises FailedPrecondition or DriverError if a file cannot be provided as specified.
        """
        mounted = filter(file_references.has_file, references.all_of(task.template))
        files = [self._placed(task, each) for each in mounted]
        return self._driver.place(task.id, files, container) if files else ()

    def variables(self, template: TaskTemplate) -> Mapping[str, str]:
        """Returns the environment variables that one container gets from secrets.

        Raises FailedPrecondition if a value is unavailable or does not fit into a variable.
        """
        found = {}
        for each in (each for each in template.secrets if each.env):
            file = self._known[references.key_of(each)]
            if file.error:
                raise FailedPrecondition(file.error)
            if error := secret_variables.value_error(each.env, file.data):
                raise FailedPrecondition(f"{file.key} {error}")
            found[each.env] = file.data.decode()
        return found

    def redact(self, template: TaskTemplate, event: Event) -> Event:
        """Returns the event without the values of the task's secret variables."""
        keys = map(references.key_of, secret_variables.references_of(template))
        values = [self.secret(key.name, key.number) for key in keys]
        return secret_variables.redact(event, values) if values else event

    def seccomp(self, task: Task) -> bytes:
        """Returns the task's seccomp profile, or b"" if it has none.

        Raises FailedPrecondition if the profile is unavailable or invalid.
        """
        name = task.template.security.seccomp
        reference = next((each for each in task.template.configs if each.name == name), None)
        if reference is None:
            return b""
        data = self._placed(task, reference).data
        refusal = security_specs.profile_error(data)
        if refusal:
            raise FailedPrecondition(f"config {name} {refusal}")
        return data

    def remove(self, task_id: str) -> None:
        """Removes the files of a task."""
        try:
            self._driver.remove(task_id)
        except WarrenError as error:
            log.warning("%s", error, extra=about_task(task_id))

    def task_ids(self) -> frozenset[str]:
        """Returns the IDs of the tasks that have files on this host."""
        return self._driver.task_ids()

    def _track_pull_secret(self, file: TaskFile) -> None:
        """Records which version of a registry secret to pull with.

        The previous version is discarded immediately. If tasks still mounted it, the manager would
        already have sent it again as a file that is not for pulls.
        """
        before = self._pull_secrets.get(file.key.name)
        if file.for_pulls:
            self._pull_secrets[file.key.name] = file.key
            if before is not None and before != file.key:
                self._discard(before)
        elif before == file.key:
            del self._pull_secrets[file.key.name]

    def _discard(self, key: FileKey) -> None:
        self._known.pop(key, None)
        try:
            self._driver.drop(key)
        except WarrenError as error:
            log.warning("%s", error)

    def _cache(self, file: TaskFile) -> None:
        """Caches the file. If that fails, it is still available until the agent exits."""
        try:
            self._driver.keep(file)
        except WarrenError as error:
            log.warning("%s", error)

    def _placed(self, task: Task, reference: Reference) -> PlacedFile:
        file = self._known[references.key_of(reference)]
        if file.error:
            raise FailedPrecondition(file.error)
        data = file.data
        if isinstance(reference, ConfigReference) and reference.template:
            data = self._render(file, task)
        return PlacedFile(
            path=file_references.path_of(reference),
            data=data,
            uid=reference.uid,
            gid=reference.gid,
            mode=int(reference.mode, 8),
        )

    def _render(self, file: TaskFile, task: Task) -> bytes:
        node = self._node()
        try:
            return placeholders.render(file.data, task, node)
        except KeyError as error:
            message = f"{file.key} refers to {error.args[0]}, which node {node.name} does not have"
            raise FailedPrecondition(message) from None


def _secret(name: str, number: int) -> FileKey:
    return FileKey(kind=FileKind.SECRET, name=name, number=number)


def _newest(keys: Iterable[FileKey]) -> dict[str, FileKey]:
    """Returns the latest version of each secret, by name."""
    secrets = (key for key in keys if key.kind is FileKind.SECRET)
    return {key.name: key for key in sorted(secrets, key=lambda key: key.number)}
