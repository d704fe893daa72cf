"""Coordinates image pulls and removals on this host.

Tasks that need the same image share one pull. A task that needs an image during its removal waits
for the removal and then pulls it again. Only a few pulls run concurrently, so that the first image
arrives early and bandwidth remains for the tasks.

A local image needs no registry and therefore no credentials. Credentials in a secret are read only
when they are needed, from the version that is current at that time. A pushed image comes from the
cluster's own copies, whatever the pull policy, and never from a registry.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field

from warren.drivers.runtime.protocols import ImageStore, Runtime
from warren.model import containers
from warren.model.errors import CredentialsRefused, ImageUnavailable, WarrenError
from warren.model.image_names import full_name
from warren.model.images import HostImage
from warren.model.pushed_images import ImageSource
from warren.model.services import PullPolicy, RegistryAuth, TaskTemplate
from warren.model.tasks import Task
from warren.shielding import shielded
from warren.worker.notify import Notifier
from warren.worker.tasks.pushed_images import PushedImages
from warren.worker.tasks.task_files import TaskFileStore

MAX_CONCURRENT_PULLS = 3
_NOT_EXECUTABLE = "exec format error"
_Key = tuple[str, PullPolicy | ImageSource, RegistryAuth | None]
"""The image, its pull policy or the source of a pushed image, and the credentials."""


@dataclass(slots=True)
class _Pull:
    job: asyncio.Task[str]
    waiting: int = field(default=0)


class ImagePuller:
    """Shares pulls between tasks. A pull is canceled when nothing waits for it anymore."""

    def __init__(
        self,
        runtime: Runtime,
        files: TaskFileStore,
        store: ImageStore | None = None,
        *,
        max_concurrent_pulls: int = MAX_CONCURRENT_PULLS,
        pushed: PushedImages | None = None,
    ) -> None:
        self._runtime = runtime
        self._files = files
        self._store = store
        self._pushed = pushed
        self._pulls: dict[_Key, _Pull] = {}
        self._slots = asyncio.Semaphore(max_concurrent_pulls)
        self._removing: dict[str, frozenset[str]] = {}
        """The full names of the images that are being removed, by image ID."""
        self._notifier = Notifier()

    async def ensure(self, template: TaskTemplate, waiting: Callable[[str], None]) -> str:
        """Makes the image available and returns its digest.

        `waiting` is called with the reason for a wait. Raises the runtime's errors, and
        FailedPrecondition if the credentials are unusable.
        """
        name = full_name(template.image)
        while any(name in names for names in self._removing.values()):
            await self._notifier.wait()
        if template.pushed:
            source = self._pushed_images().source_of(template.image)
            return await self._shared_pull((template.image, source, None))
        secret, policy = template.registry_secret, template.pull
        if not secret or policy is PullPolicy.NEVER:
            return await self._shared_pull((template.image, policy, template.registry_auth))
        if policy is PullPolicy.MISSING:
            with suppress(ImageUnavailable):
                return await self._shared_pull((template.image, PullPolicy.NEVER, None))
        await self._files.wait_credentials(template, waiting)
        try:
            return await self._shared_pull(
                (template.image, policy, self._files.credentials(template))
            )
        except CredentialsRefused as error:
            raise ImageUnavailable(f"{error} of secret {secret}") from error

    async def fetch(
        self, image: str, policy: PullPolicy | ImageSource, auth: RegistryAuth | None
    ) -> None:
        """Pre-pulls an image for a future task. Raises the runtime's errors."""
        while any(full_name(image) in names for names in self._removing.values()):
            await self._notifier.wait()
        await self._shared_pull((image, policy, auth))

    def holders(self, template: TaskTemplate) -> frozenset[tuple[str, str]]:
        """Returns each pushed image of a task with the address of each node that holds it."""
        if self._pushed is None:
            return frozenset()
        pushed = (view.image for view in containers.containers_of(template) if view.pushed)
        return frozenset(
            (image, holder) for image in pushed for holder in self._pushed.source_of(image).holders
        )

    def pulls(self) -> frozenset[str]:
        """Returns the full names of the images that are being waited for."""
        return frozenset(full_name(image) for image, _, _ in self._pulls)

    def remove(self, image: HostImage) -> asyncio.Task[None]:
        """Starts a removal immediately, so a caller's check that the image is unused still
        holds.
        """
        assert self._store is not None
        self._removing[image.id] = frozenset((*image.tags, *image.digests))
        removal = asyncio.create_task(self._store.remove(image.id))
        removal.add_done_callback(lambda done: self._on_removed(image.id, done))
        return removal

    def _on_removed(self, image_id: str, removal: asyncio.Task[None]) -> None:
        """Wakes the waiters after a removal. They query the runtime, so a failure is harmless."""
        if not removal.cancelled():
            removal.exception()  # This marks it as retrieved, because there may be no waiter.
        del self._removing[image_id]
        self._notifier.notify_all()

    async def explain_exit(self, task: Task | None, last_log: str) -> str:
        """Returns how the task's image explains its exit, or "" if it does not.

        A pull silently accepts an image for another architecture, and the image's architecture
        label may be wrong. The image is therefore run first and inspected only after it fails.
        """
        if task is None or self._store is None or _NOT_EXECUTABLE not in last_log:
            return ""
        with suppress(WarrenError):
            return await self._store.misfit(task.template.image)
        return ""

    async def _shared_pull(self, key: _Key) -> str:
        pull = self._pulls.get(key)
        if pull is None or pull.job.done():
            pull = self._pulls[key] = _Pull(asyncio.create_task(self._ensure_local(*key)))
        pull.waiting += 1
        try:
            return await shielded(pull.job)
        finally:
            pull.waiting -= 1
            if not pull.waiting:
                pull.job.cancel()
                if self._pulls.get(key) is pull:
                    del self._pulls[key]

    async def _ensure_local(
        self, image: str, policy: PullPolicy | ImageSource, auth: RegistryAuth | None
    ) -> str:
        """Makes the image available. Only a pull needs a slot, so a local image never waits."""
        if policy is not PullPolicy.ALWAYS:
            try:
                return await self._runtime.ensure_image(image, PullPolicy.NEVER, None)
            except ImageUnavailable:
                if policy is PullPolicy.NEVER:
                    raise
        async with self._slots:
            if isinstance(policy, ImageSource):
                await self._pushed_images().install(image, policy)
                return await self._runtime.ensure_image(image, PullPolicy.NEVER, None)
            return await self._runtime.ensure_image(image, policy, auth)

    def _pushed_images(self) -> PushedImages:
        if self._pushed is None:
            raise ImageUnavailable("this agent does not support pushed images")
        return self._pushed
