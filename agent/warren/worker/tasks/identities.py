"""Holds the identities of this node's tasks: creates keys, requests certificates and renews them.

Runners say which tasks need an identity, the session carries the requests, and proxies confirm
which certificate they serve. `core/tasks/identities.py` decides when to renew. A task keeps its key
for as long as the host runs, so a program that reads the files during a renewal gets a valid pair.

The driver keeps identities only in memory. An agent restart therefore loses nothing, even without
managers. After a reboot, a task waits until the leader has issued a new certificate.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from warren.core.tasks import identities
from warren.daemon_log import about_task
from warren.drivers.files.protocols import TaskFiles
from warren.drivers.host.protocols import Mount
from warren.drivers.runtime.protocols import Runtime
from warren.model import containers, identity_ca, proxies
from warren.model.assignments import ServiceTraffic
from warren.model.backoff import Backoff
from warren.model.errors import WarrenError
from warren.model.identities import StoredIdentity, TaskIdentity, key_access
from warren.model.identity_ca import (
    IdentityReport,
    IdentityRequest,
    IdentityTrust,
    IssuedIdentity,
    ServedIdentity,
)
from warren.model.instances import Instance
from warren.model.tasks import Task
from warren.worker import certificates
from warren.worker.notify import LatestValue, Notifier

log = logging.getLogger(__name__)

BACKOFF = Backoff(first=timedelta(seconds=0.5))
"""The backoff before a request is repeated after an error."""
RESPONSE_SECONDS = 10.0
"""The time after which a request without a response is repeated."""
RETRY_SECONDS = 5.0
"""The time after which a failed write or signal is retried."""
_WAIT_SECONDS_MAX = 60.0
"""The longest wait for a time of day, because the clock may be set meanwhile."""
_NO_MANAGER = "no manager is reachable"
_NO_RESPONSE = "the leader has not responded to the request"


@dataclass(slots=True, kw_only=True)
class _Entry:
    """The state of one task's identity."""

    stored: StoredIdentity | None = None
    key: str = field(default="", repr=False)
    public_key: str = ""
    task: Task | None = None
    """The task, or None until its runner has tracked it after an agent restart."""
    running: Mapping[str, Instance] = field(default_factory=dict)
    wake: Callable[[], None] = lambda: None
    confirmed: TaskIdentity | None = None
    """The identity that the proxy last confirmed."""
    confirmed_issued_at: datetime | None = None
    backoff: Backoff = BACKOFF
    retry_at: float = 0.0
    """The event loop's time before which no request is sent."""
    is_requested: bool = False
    requested_aliases: tuple[str, ...] = ()
    error: str = ""
    """The reason why the last request or write failed."""
    expiry: str = ""
    """The expiry message that the runner was last woken for."""

    @property
    def has_proxy(self) -> bool:
        """True if a proxy is running. One that starts later gets the current identity."""
        return proxies.CONTAINER in self.running

    @property
    def pending_signal(self) -> str:
        """The signal that the task's process has yet to receive, or ""."""
        settings = self.task.template.identity if self.task is not None else None
        if settings is None or self.stored is None or containers.MAIN not in self.running:
            return ""
        return settings.signal if self.stored.needs_signal else ""


class IdentityStore:
    """Holds the identities of one node."""

    def __init__(self, driver: TaskFiles, runtime: Runtime, now: Callable[[], datetime]) -> None:
        self._driver = driver
        self._runtime = runtime
        self._now = now
        self._entries = {
            task_id: _Entry(stored=stored, key=stored.identity.key, public_key=stored.public_key)
            for task_id, stored in driver.kept_identities().items()
        }
        self._trust: IdentityTrust | None = None
        self._lifetime = identity_ca.DEFAULT_LIFETIME
        self._services: Mapping[str, ServiceTraffic] = {}
        self._step = 0
        """The last step of the CA that all tasks and proxies have applied."""
        self._is_connected = False
        self._subscribers: list[Callable[[str], None]] = []
        self._notifier = Notifier()
        self._changed = asyncio.Event()
        self.report = LatestValue[IdentityReport]()

    # ------------------------------------------------------------------ for runners

    def track(self, task: Task, running: Mapping[str, Instance], wake: Callable[[], None]) -> None:
        """Keeps the task's identity valid. `wake` is called when its `expiry` changes."""
        entry = self._entries.setdefault(task.id, _Entry())
        is_changed = entry.task is None or entry.running != running
        entry.task, entry.running, entry.wake = task, running, wake
        if is_changed:
            self._notify()

    def forget(self, task_id: str) -> None:
        """Stops renewing an identity. Its files are removed with the task's other files."""
        if self._entries.pop(task_id, None) is not None:
            self._notify()

    async def wait(self, task: Task, report: Callable[[str], None]) -> TaskIdentity:
        """Waits until a tracked task has a valid identity, and reports why that takes long."""
        entry, reported = self._entries[task.id], ""
        while entry.stored is None or entry.stored.identity.expires_at <= self._now():
            cause = self._cause(entry)
            if entry.stored is not None:
                expires_at = entry.stored.identity.expires_at
                cause = identities.explain_expiry(entry.stored, expires_at, cause)
            if cause and cause != reported:
                report(f"waiting for an identity certificate: {cause}")
            reported = cause
            await self._notifier.wait()
        return entry.stored.identity

    def place(self, task: Task, container: str) -> tuple[Mount, ...]:
        """Writes a container's files after `wait`, and returns its mounts. Raises DriverError."""
        settings = task.template.identity
        if settings is None or container == proxies.CONTAINER:
            return ()
        entry = self._entries[task.id]
        assert entry.stored is not None
        is_main = container == containers.MAIN
        if is_main and entry.stored.needs_signal:  # The new process reads the current files.
            self._store(task.id, entry, replace(entry.stored, needs_signal=False))
        access = key_access(settings) if is_main else None
        return (self._driver.place_identity(task.id, container, entry.stored.identity, access),)

    def expiry(self, task_id: str) -> str:
        """Returns a message if the certificate that the task uses has expired, and otherwise ""."""
        entry = self._entries.get(task_id)
        if entry is None or entry.stored is None:
            return ""
        expires_at = self._served(task_id, entry).expires_at
        if self._now() < expires_at:
            return ""
        return identities.explain_expiry(entry.stored, expires_at, self._cause(entry))

    # ------------------------------------------------------------------ for proxies and metrics

    def get(self, task_id: str) -> TaskIdentity | None:
        """Returns the current identity of a task, which may have expired."""
        entry = self._entries.get(task_id)
        return entry.stored.identity if entry is not None and entry.stored is not None else None

    def subscribe(self, changed: Callable[[str], None]) -> None:
        """Calls `changed` with a task's ID whenever it has a new certificate or new CAs."""
        self._subscribers.append(changed)

    def confirm_served(self, task_id: str, identity: TaskIdentity) -> None:
        """Records the identity that the task's running proxy serves."""
        entry = self._entries.get(task_id)
        if entry is not None and entry.confirmed != identity:
            entry.confirmed = identity
            entry.confirmed_issued_at, _ = _validity(identity.certificate)
            self._notify()

    def served(self) -> tuple[ServedIdentity, ...]:
        """Returns the certificate that each task uses."""
        held = ((key, entry) for key, entry in self._entries.items() if entry.stored is not None)
        return tuple(self._served(task_id, entry) for task_id, entry in held)

    # ------------------------------------------------------------------ for the session

    def assign(self, services: Mapping[str, ServiceTraffic], lifetime: timedelta) -> None:
        """Sets the services, whose aliases are names in certificates, and the lifetime."""
        self._services, self._lifetime = services, lifetime
        if self._entries:
            self._notifier.notify_all()

    def trust(self, trust: IdentityTrust) -> None:
        """Sets the CAs that tasks must trust, and the one that must sign their certificates."""
        self._trust = trust
        self._notify()

    async def send_requests(
        self, send: Callable[[Sequence[IdentityRequest]], Awaitable[None]]
    ) -> None:
        """Requests the certificates that are due in batches, until the session cancels it."""
        for entry in self._entries.values():
            entry.retry_at, entry.backoff, entry.is_requested, entry.error = 0.0, BACKOFF, False, ""
        self._is_connected = True
        self._notify()
        try:
            while True:
                delays = self._request_delays()
                due = [task_id for task_id, delay in delays.items() if delay <= 0]
                if due:
                    await send([self._request(each) for each in due[: identity_ca.REQUESTS_MAX]])
                else:
                    await _wait(self._notifier.wait, delays.values())
        finally:
            self._is_connected = False
            self._notify()

    def take(self, responses: Iterable[IssuedIdentity]) -> None:
        """Stores the leader's responses."""
        for response in responses:
            entry = self._entries.get(response.task_id)
            if entry is None or entry.public_key != response.public_key:
                continue
            entry.is_requested = False
            if error := response.error or self._install(entry, response):
                self._fail(response.task_id, entry, error)
                entry.backoff = entry.backoff.failed()
            else:
                entry.error, entry.backoff = "", entry.backoff.succeeded()
            delay = entry.backoff.length.total_seconds()
            entry.retry_at = asyncio.get_running_loop().time() + delay
        self._notify()

    # ------------------------------------------------------------------ the loop

    async def run(self) -> None:
        """Applies new CAs, sends signals, notices expiries and reports, until canceled."""
        while True:
            self._changed.clear()
            entries = tuple(self._entries.items())
            succeeded = [self._apply_trust(task_id, entry) for task_id, entry in entries]
            succeeded += await asyncio.gather(
                *(self._signal(task_id, each) for task_id, each in entries if each.pending_signal)
            )
            self._wake_expired()
            served, now = self.served(), self._now()
            self._put_report(served)
            delays = [(s.expires_at - now).total_seconds() for s in served if now < s.expires_at]
            await _wait(self._changed.wait, delays if all(succeeded) else [*delays, RETRY_SECONDS])

    def _apply_trust(self, task_id: str, entry: _Entry) -> bool:
        """Gives a task the current CAs. Returns False if that failed."""
        if entry.stored is None:
            return True
        stored = identities.with_trust(entry.stored, self._trust)
        try:
            if stored is not entry.stored:
                self._store(task_id, entry, stored)
                entry.error = ""
        except WarrenError as error:
            self._fail(task_id, entry, str(error))
            return False
        return True

    async def _signal(self, task_id: str, entry: _Entry) -> bool:
        """Tells a task's process that its files have changed. Returns False if that failed."""
        stored, signal = entry.stored, entry.pending_signal
        if stored is None or not signal:
            return True
        try:
            await self._runtime.send_signal(entry.running[containers.MAIN], signal)
            if entry.stored is stored and task_id in self._entries:
                self._store(task_id, entry, replace(stored, needs_signal=False))
                entry.error = ""
        except WarrenError as error:
            self._fail(task_id, entry, str(error))
            return False
        return True

    def _wake_expired(self) -> None:
        for task_id, entry in self._entries.items():
            expiry = self.expiry(task_id)
            if expiry != entry.expiry:
                entry.expiry = expiry
                entry.wake()

    def _put_report(self, served: tuple[ServedIdentity, ...]) -> None:
        trust = self._trust
        if trust is None:
            return
        if all(_has_applied(entry, trust) for entry in self._entries.values()):
            self._step = trust.step
        self.report.put(IdentityReport(step=self._step, identities=served))

    # ------------------------------------------------------------------ single identities

    def _request_delays(self) -> dict[str, float]:
        """Returns the seconds until the next request of each tracked task."""
        now, time = self._now(), asyncio.get_running_loop().time()
        signer = self._trust.signer if self._trust is not None else ""
        delays = {}
        for task_id, entry in self._entries.items():
            if entry.task is None:
                continue
            renewal = timedelta()
            if entry.stored is not None:
                wanted = identities.Wanted(
                    signer=signer, lifetime=self._lifetime, aliases=self._aliases(entry)
                )
                renewal = identities.renewal_delay(task_id, entry.stored, wanted, now)
            delays[task_id] = max(renewal.total_seconds(), entry.retry_at - time)
        return delays

    def _aliases(self, entry: _Entry) -> tuple[str, ...]:
        service = self._services.get(entry.task.service) if entry.task is not None else None
        return service.aliases if service is not None else ()

    def _request(self, task_id: str) -> IdentityRequest:
        entry = self._entries[task_id]
        if not entry.key:
            entry.key, entry.public_key = _new_key()
        if entry.is_requested:
            self._fail(task_id, entry, _NO_RESPONSE)
            self._notify()
        entry.is_requested, entry.requested_aliases = True, self._aliases(entry)
        entry.retry_at = asyncio.get_running_loop().time() + RESPONSE_SECONDS
        return IdentityRequest(task_id=task_id, public_key=entry.public_key)

    def _install(self, entry: _Entry, response: IssuedIdentity) -> str:
        """Makes a new certificate the current one. Returns the error, or ""."""
        if self._trust is None:
            return "the leader sent a certificate without its CA"
        try:
            issued_at, expires_at = _validity(response.certificate)
        except ValueError:
            return "the leader sent an invalid certificate"
        before = self.get(response.task_id)
        identity = TaskIdentity(
            certificate=response.certificate,
            key=entry.key,
            trusted_cas=before.trusted_cas if before is not None else self._trust.certificates,
            expires_at=expires_at,
        )
        stored = StoredIdentity(
            identity=identity,
            public_key=entry.public_key,
            signer=self._trust.signer,
            aliases=entry.requested_aliases,
            issued_at=issued_at,
            received_at=self._now(),
            needs_signal=before is not None or containers.MAIN in entry.running,
        )
        try:
            self._store(response.task_id, entry, identities.with_trust(stored, self._trust))
        except WarrenError as error:
            return str(error)
        return ""

    def _store(self, task_id: str, entry: _Entry, stored: StoredIdentity) -> None:
        """Writes the identity, and only then makes it the current one. Raises DriverError."""
        self._driver.keep_identity(task_id, stored)
        is_changed = self.get(task_id) != stored.identity
        entry.stored = stored
        if is_changed:
            for changed in self._subscribers:
                changed(task_id)

    def _served(self, task_id: str, entry: _Entry) -> ServedIdentity:
        assert entry.stored is not None
        issued_at, expires_at = entry.stored.issued_at, entry.stored.identity.expires_at
        if entry.has_proxy and entry.confirmed and entry.confirmed_issued_at:
            issued_at, expires_at = entry.confirmed_issued_at, entry.confirmed.expires_at
        problem = entry.error or identities.explain_clock(entry.stored)
        return ServedIdentity(
            task_id=task_id, issued_at=issued_at, expires_at=expires_at, problem=problem
        )

    def _cause(self, entry: _Entry) -> str:
        """Returns the reason why no new certificate arrives, or "" if none is known."""
        return entry.error if self._is_connected else _NO_MANAGER

    def _fail(self, task_id: str, entry: _Entry, error: str) -> None:
        if error != entry.error:
            log.warning(
                "task %s: cannot update its identity, will retry: %s",
                task_id,
                error,
                extra=about_task(task_id),
            )
        entry.error = error

    def _notify(self) -> None:
        self._changed.set()
        self._notifier.notify_all()


def _has_applied(entry: _Entry, trust: IdentityTrust) -> bool:
    """Returns whether a task's files, process and proxy all follow `trust`."""
    stored = entry.stored
    if stored is None:
        return True
    if entry.task is None or entry.pending_signal or stored.signer != trust.signer:
        return False
    is_served = not entry.has_proxy or entry.confirmed == stored.identity
    return is_served and identities.with_trust(stored, trust) is stored


async def _wait(change: Callable[[], Awaitable[object]], delays: Iterable[float]) -> None:
    """Waits for a change, or for the shortest delay in seconds if there is one."""
    delay = min(delays, default=None)
    with suppress(TimeoutError):
        async with asyncio.timeout(None if delay is None else min(delay, _WAIT_SECONDS_MAX)):
            await change()


def _validity(certificate: str) -> tuple[datetime, datetime]:
    """Returns the times at which a certificate was issued and expires, or raises ValueError."""
    validity = certificates.validity(certificate)
    return validity.begin + identity_ca.BACKDATED, validity.end


def _new_key() -> tuple[str, str]:
    """Returns a new private key and its public key, in PEM format."""
    # The library takes about 10 MB of memory, so only nodes that need it load it.
    from cryptography.hazmat.primitives import serialization
    from cryptography.hazmat.primitives.asymmetric import ec

    key, pem = ec.generate_private_key(ec.SECP256R1()), serialization.Encoding.PEM
    private = key.private_bytes(
        pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    public = key.public_key().public_bytes(pem, serialization.PublicFormat.SubjectPublicKeyInfo)
    return private.decode(), public.decode()
