"""The leader loop that obtains route certificates by ACME, and inspects user-supplied ones.

`core/certificates/orders.py` decides what is due. Each step commits its result, so that a new
leader continues from there. The account key and the certificates are secrets, so a locked leader
can only report that it cannot renew.
"""

import asyncio
import logging
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial

from warren.core.certificates import directories, orders, pem, requirements, sharing, views
from warren.core.certificates.orders import CertificatePlan
from warren.core.cluster import nodes
from warren.drivers.acme.protocols import AcmeClient
from warren.manager.context import ManagerContext, ensure_secret_keys
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.task_files import SecretDecryptor
from warren.model.certificates import (
    AcmeSettings,
    Certificate,
    CertificateOrder,
    CertificateState,
)
from warren.model.errors import DriverError, FailedPrecondition, InvalidInput, WarrenError
from warren.model.secrets import FileKind, SecretSpec
from warren.model.services import Secret
from warren.pki import certificates as keys
from warren.retrying import RetryBackoff
from warren.state import maps, references, versions
from warren.state.cluster import ClusterState
from warren.state.commands import Batch, PutCertificate, PutSecret
from warren.state.routes import edge_nodes
from warren.store.watch import Watch, wait_any_newer, wait_until

logger = logging.getLogger(__name__)

ACCOUNT_SECRET = "acme-account"
"""The name of the secret that holds the ACME account key."""
LOCKED = "the leader is locked: warren cluster unlock opens it"
CONCURRENT_ORDERS = 5
"""The maximum number of orders in progress."""
RENEWAL_INFO_INTERVAL = timedelta(hours=12)
"""The interval between queries for the ACME server's suggested renewal window."""
EDGE_SYNC_TIMEOUT = timedelta(seconds=30)
"""The time to wait for ingress nodes to receive the account before the ACME server validates. A
first route can take two reloads on a slow host. A failed validation costs a minute, and counts
toward the CA's rate limit. `node_down_after` is added, which operators raise for slow hosts.
"""
_DIRECTORY_SINCE = versions.FIELDS_SINCE[Certificate, "directory"]

AcmeClientFactory = Callable[[AcmeSettings, Secret, str], AcmeClient]
"""Creates an ACME client from the settings, the account key and the external account binding."""


def open_acme(settings: AcmeSettings, key: Secret, binding: str) -> AcmeClient:
    """Returns the real ACME client. It is imported lazily, to save memory where it is unused."""
    from warren.drivers.acme.client import Acme

    return Acme(settings, key, binding)


class CertificateIssuer:
    """Obtains, renews and inspects route certificates."""

    def __init__(
        self,
        context: ManagerContext,
        liveness: NodeLiveness,
        open_authority: AcmeClientFactory = open_acme,
    ) -> None:
        self._context = context
        self._liveness = liveness
        self._create_client = open_authority
        self._decryptor = SecretDecryptor(context.keyring)
        self._client_lock = asyncio.Lock()
        self._client: tuple[object, AcmeClient] | None = None
        self._last_queried: dict[str, tuple[AcmeSettings, datetime]] = {}
        """The settings and the time of the last renewal window query for each certificate."""
        self._ended: Watch[str] = Watch("")
        """The watch that is set to a certificate's name when its step has finished."""

    async def run(self) -> None:
        """Runs until canceled."""
        store, retrying = self._context.store, RetryBackoff()
        async with asyncio.TaskGroup() as group:
            group.create_task(self._poll_renewal_windows())
            group.create_task(self._watch_directory())
            in_progress: dict[str, asyncio.Task[None]] = {}
            last_state: ClusterState | None = None
            plan = CertificatePlan()
            while True:
                seen = ((store.changes, store.changes.count), (self._ended, self._ended.count))
                state, now = store.state, self._context.now()
                if (
                    last_state is None
                    or _affects_certificates(last_state, state)
                    or _is_plan_expired(plan, now)
                ):
                    plan = self._plan(state, now)
                last_state = state
                try:
                    for command in plan.commands:
                        await store.propose(command)
                except WarrenError as error:
                    logger.warning("could not record which certificates are needed: %s", error)
                    last_state = None
                    await retrying.wait()
                    continue
                retrying.succeeded()
                plan = replace(plan, commands=())
                in_progress = {name: step for name, step in in_progress.items() if not step.done()}
                for name in self._due(plan, state):
                    if name not in in_progress and len(in_progress) < CONCURRENT_ORDERS:
                        in_progress[name] = group.create_task(self._step_with_retries(name))
                wait = (plan.wake_at - now).total_seconds() if plan.wake_at is not None else None
                await wait_any_newer(*seen, timeout=wait)

    async def step(self, name: str) -> None:
        """Runs the next step for one certificate and commits the result."""
        state = self._context.store.state
        certificate = state.certificates.get(name)
        if certificate is None:
            return
        if self._context.keyring.is_locked(state.secret_keys):
            after = replace(certificate, reason=LOCKED)
        elif certificate.state is CertificateState.OWN:
            after = self._inspect(state, certificate)
        else:
            after = await self._advance_order(state, certificate)
        if not self._context.store.knows(_DIRECTORY_SINCE):
            after = _for_older_managers(after)
        if after != certificate:
            await self._context.store.commit(PutCertificate(certificate=after))

    async def update_renewal_window(self, certificate: Certificate) -> None:
        """Queries and stores the certificate's renewal window, if the ACME server offers one."""
        state = self._context.store.state
        self._last_queried[certificate.secret] = (
            requirements.settings_of(state),
            self._context.now(),
        )
        if certificate.facts is None or self._context.keyring.is_locked(state.secret_keys):
            return
        if directories.is_stale(state, certificate.directory):
            return
        try:
            client = await self._acme_client(state)
            window = await client.renewal_window(certificate.facts.identifier)
            if window is not None and window != certificate.window:
                after = replace(certificate, window=window)
                await self._context.store.commit(PutCertificate(certificate=after))
        except WarrenError as error:
            logger.info("could not get the renewal window for %s: %s", certificate.host, error)

    async def _poll_renewal_windows(self) -> None:
        """Polls renewal windows. New settings trigger a query, which updates the account's
        email.
        """
        store = self._context.store
        while True:
            for certificate in self._due_for_renewal_window():
                await self.update_renewal_window(certificate)
            await wait_until(
                self._due_for_renewal_window,
                store.changes,
                timeout=RENEWAL_INFO_INTERVAL.total_seconds(),
            )

    def _due_for_renewal_window(self) -> list[Certificate]:
        state, now = self._context.store.state, self._context.now()
        acme, due = requirements.settings_of(state), []
        for certificate in state.certificates.values() if acme.email else ():
            settings, at = self._last_queried.get(certificate.secret, (None, now))
            is_due = settings != acme or now - at >= RENEWAL_INFO_INTERVAL
            if certificate.state is CertificateState.ISSUED and is_due:
                due.append(certificate)
        return due

    async def _watch_directory(self) -> None:
        """Applies a change of the ACME directory to certificates that have not recorded theirs."""
        store, retrying, directory = self._context.store, RetryBackoff(), ""
        while True:
            count, state = store.changes.count, store.state
            if state.cluster is not None:
                try:
                    if not directory:
                        # A new leader may still be applying old changes of the directory.
                        state = await store.barrier()
                        directory = directories.configured_url(state)
                    await self._record_directory(state, directory)
                except WarrenError as error:
                    logger.warning("could not record the ACME directory of certificates: %s", error)
                    await retrying.wait()
                    continue
                retrying.succeeded()
                directory = directories.configured_url(state)
            await store.changes.wait_newer(count)
            await wait_until(partial(self._is_directory_stale, directory), store.changes)

    def _is_directory_stale(self, directory: str) -> bool:
        state = self._context.store.state
        return (
            not directory
            or directories.configured_url(state) != directory
            or bool(self._directory_changes(state, directory))
        )

    async def _record_directory(self, state: ClusterState, directory: str) -> None:
        if changed := self._directory_changes(state, directory):
            commands = tuple(PutCertificate(certificate=each) for each in changed)
            await self._context.store.commit(Batch(commands=commands))

    def _directory_changes(self, state: ClusterState, directory: str) -> Sequence[Certificate]:
        if self._context.store.knows(_DIRECTORY_SINCE):
            return directories.record_directory(state, directory)
        return directories.mark_for_reissue(state, directory, self._context.now())

    async def _step_with_retries(self, name: str) -> None:
        retrying = RetryBackoff()
        try:
            while True:
                try:
                    return await self.step(name)
                except WarrenError as error:
                    logger.warning("could not record the status of certificate %s: %s", name, error)
                await retrying.wait()
        finally:
            self._ended.set(name)

    def _plan(self, state: ClusterState, now: datetime) -> CertificatePlan:
        return orders.plan(state, requirements.routes_of(state), now)

    def _due(self, plan: CertificatePlan, state: ClusterState) -> tuple[str, ...]:
        """Returns the due certificates. A locked leader skips those already marked as locked."""
        if not self._context.keyring.is_locked(state.secret_keys):
            return plan.due
        known = state.certificates
        return tuple(name for name in plan.due if name in known and known[name].reason != LOCKED)

    def _inspect(self, state: ClusterState, certificate: Certificate) -> Certificate:
        """Returns a user-supplied certificate, updated from the latest version of its secret."""
        secret = state.secrets.get(certificate.secret)
        if secret is None:
            return replace(
                certificate, number=0, facts=None, reason=f"secret {certificate.secret} not found"
            )
        if not secret.versions:
            return replace(certificate, number=0, facts=None, reason="")
        seen = replace(certificate, number=secret.newest.number, reason="", warned=False)
        try:
            bundle = pem.load(self._decryptor.newest(state, certificate.secret))
        except (InvalidInput, FailedPrecondition) as error:
            return replace(seen, facts=None, reason=f"secret {certificate.secret} {error}")
        reason = views.incomplete_chain(bundle.missing_issuer) if bundle.missing_issuer else ""
        return replace(seen, facts=bundle.facts, reason=reason)

    async def _advance_order(self, state: ClusterState, certificate: Certificate) -> Certificate:
        try:
            if certificate.order is not None:
                client = await self._acme_client(state)
                if orders.can_continue(state, certificate, client.thumbprint):
                    return await self._complete_order(state, certificate, certificate.order)
                certificate = replace(certificate, order=None)
            return await self._place_order(state, certificate)
        except (DriverError, FailedPrecondition, InvalidInput) as error:
            logger.warning("could not obtain a certificate for %s: %s", certificate.host, error)
            if requirements.settings_of(self._context.store.state) != requirements.settings_of(
                state
            ):
                return certificate  # It stays due, so the new settings are tried immediately.
            return orders.record_failure(certificate, error, self._context.now())

    async def _place_order(self, state: ClusterState, certificate: Certificate) -> Certificate:
        name = certificate.secret
        if conflict := sharing.name_conflict(state, name, certificate.host):
            raise FailedPrecondition(conflict)
        client, directory = await self._acme_client(state), directories.configured_url(state)
        replaces = ""
        if certificate.facts and not directories.is_stale(state, certificate.directory):
            replaces = certificate.facts.identifier
        url = await client.order(certificate.host, replaces)
        number = references.newest_number(state, FileKind.SECRET, name) + 1
        now, state = self._context.now(), self._context.store.state
        key = self._decryptor.sealer(state).seal(name, number, keys.new_key().encode(), now)
        return replace(
            certificate,
            state=CertificateState.ORDERED,
            since=now,
            order=CertificateOrder(url=url, key=key, directory=directory),
            thumbprint=client.thumbprint,
            retry_after=None,
        )

    async def _complete_order(
        self, state: ClusterState, certificate: Certificate, order: CertificateOrder
    ) -> Certificate:
        key = Secret(self._decryptor.sealer(state).open(certificate.secret, order.key).decode())
        client = await self._acme_client(state)
        if not requirements.settings_of(state).uses_dns(certificate.host):
            # A renewal waits too, because it may be the first order of a new account key.
            await self._wait_edges(certificate.version)
        chain = await client.complete(order.url, key)
        value = f"{chain.rstrip()}\n{key}".encode()
        facts = pem.read(value)
        number = await self._store(certificate.secret, value, sharing.labels(certificate.host))
        return replace(
            certificate,
            state=CertificateState.ISSUED,
            since=self._context.now(),
            number=number,
            facts=facts,
            order=None,
            failures=0,
            reason="",
            window=None,
            warned=False,
            directory=directories.configured_url(state),
            retry_after=None,
        )

    async def _acme_client(self, state: ClusterState) -> AcmeClient:
        """Returns an ACME client for the cluster's account, creating the account key on first
        use.
        """
        settings = requirements.settings_of(state)
        async with self._client_lock:
            if ACCOUNT_SECRET not in self._context.store.state.secrets:
                await self._store(ACCOUNT_SECRET, keys.new_key().encode(), {})
            state = self._context.store.state
            key = Secret(self._newest(state, ACCOUNT_SECRET).decode())
            binding = ""
            if settings.binding_secret:
                binding = self._newest(state, settings.binding_secret).decode(errors="replace")
            wanted = (settings, key, binding)
            if self._client is None or self._client[0] != wanted:
                opened = await asyncio.to_thread(self._create_client, *wanted)
                self._client = wanted, opened
            return self._client[1]

    async def _wait_edges(self, index: int) -> None:
        """Waits until ingress nodes have the account. A slow node costs only another attempt."""
        cluster = self._context.store.state.cluster
        timeout = EDGE_SYNC_TIMEOUT + (cluster.spec.node_down_after if cluster else timedelta())
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout.total_seconds()):
                while True:
                    count = self._liveness.progress.count
                    state = self._context.store.state
                    behind = nodes.lagging_nodes(state, index, self._liveness.applied_indexes())
                    if not any(node.spec.edge for node in behind):
                        return
                    await self._liveness.progress.wait_newer(count)

    def _newest(self, state: ClusterState, name: str) -> bytes:
        if name not in state.secrets:
            raise FailedPrecondition(f"secret {name} not found")
        return self._decryptor.newest(state, name)

    async def _store(self, name: str, value: bytes, labels: dict[str, str]) -> int:
        """Stores the value unless it is the latest already, and returns its version number."""
        await ensure_secret_keys(self._context)
        state, now = self._context.store.state, self._context.now()
        secret = state.secrets.get(name)
        if secret is not None and secret.spec.from_:
            raise FailedPrecondition(f"secret {name} is imported from {secret.spec.from_}")
        newest = secret.newest if secret is not None else None
        version = self._decryptor.sealer(state).successor(newest, name, value, now)
        if version is None:
            assert newest is not None, "the latest version has the value"
            return newest.number
        await self._context.store.commit(
            PutSecret(
                spec=secret.spec if secret is not None else SecretSpec(name=name, labels=labels),
                value=version,
                expected_version=secret.version if secret is not None else 0,
                mark=self._context.new_id(),
                by="the cluster",
                now=now,
            )
        )
        return version.number


def _for_older_managers(certificate: Certificate) -> Certificate:
    """Omits the fields that managers of the previous release cannot store."""
    order = replace(certificate.order, directory="") if certificate.order is not None else None
    return replace(certificate, directory="", retry_after=None, order=order)


def _affects_certificates(one: ClusterState, other: ClusterState) -> bool:
    """Returns whether the states differ in anything that affects which certificates are due."""
    parts = ("cluster", "routes", "certificates", "secrets")
    changed = (node for _, *both in maps.changes(one.nodes, other.nodes) for node in both)
    if any(node and node.spec.edge for node in changed) and edge_nodes(one) != edge_nodes(other):
        return True
    return any(getattr(one, part) is not getattr(other, part) for part in parts) or any(
        service is not None and service.spec.routes
        for _, *both in maps.changes(one.services, other.services)
        for service in both
    )


def _is_plan_expired(plan: CertificatePlan, now: datetime) -> bool:
    return plan.wake_at is not None and plan.wake_at <= now
