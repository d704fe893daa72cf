"""A typed client for the Control API, with failover between managers.

The client stays with one manager until it fails, and then tries the next. If a manager keeps
forwarding calls, the client switches to the leader. If there is no leader, it retries until the
deadline. Retried calls take effect only once (see `attempts.py`). A command in a task is never
retried.

This module raises only `model.errors`. It must not use threads or a daemon's event loop.
"""

import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any, TypeVar

import grpc

from warren.api import channels, context_fingerprint, convert, request_versions, status, warren_pb2
from warren.client import answers, diagnosis, origins, renewal
from warren.client.bookmarks import START, Bookmark
from warren.client.calls.access_calls import AccessCalls
from warren.client.calls.admission_calls import AdmissionCalls
from warren.client.calls.attempts import Attempts, never_sent
from warren.client.calls.backup_calls import BackupCalls
from warren.client.calls.custom_resource_calls import CustomResourceCalls
from warren.client.calls.declaration_calls import DeclarationCalls
from warren.client.calls.identity_calls import IdentityCalls
from warren.client.calls.image_calls import ImageCalls
from warren.client.calls.import_calls import ImportCalls
from warren.client.calls.job_calls import JobCalls
from warren.client.calls.lease_calls import LeaseCalls
from warren.client.calls.node_calls import NodeCalls
from warren.client.calls.node_check_calls import NodeCheckCalls
from warren.client.calls.notification_calls import NotificationCalls
from warren.client.calls.outage_calls import OutageCalls
from warren.client.calls.peering_calls import PeeringCalls
from warren.client.calls.pushed_image_calls import PushedImageCalls
from warren.client.calls.ranking_calls import RankingCalls
from warren.client.calls.rollout_calls import RolloutCalls
from warren.client.calls.route_calls import RouteCalls
from warren.client.calls.secret_calls import SecretCalls
from warren.client.calls.store_calls import StoreCalls
from warren.client.calls.stub import ControlStub
from warren.client.calls.task_calls import TaskCalls
from warren.client.calls.usage_calls import UsageCalls
from warren.client.calls.volume_calls import VolumeCalls
from warren.client.commands import RunningCommand
from warren.client.connection import Connection, ConnectionOptions, resolve
from warren.client.exposure import ExposureGate
from warren.model.clusters import ClusterSpec
from warren.model.errors import DeadlineExceeded, Unavailable, WarrenError
from warren.model.events import Event
from warren.model.nodes import NodeRole
from warren.model.services import ServiceSpec
from warren.model.views import (
    BackupHead,
    ClusterView,
    JoinTokenView,
    MeshView,
    ServiceApplied,
    ServiceView,
)
from warren.reports import mesh_reports

T = TypeVar("T")

CONNECT_TIMEOUT = 5.0
_RETRY_DELAY = 0.2
"""The delay between retries while the cluster has no leader, in seconds."""
MAX_FORWARDED_CALLS = 3
"""The number of forwarded calls after which the client connects to the leader directly.

A new connection costs about as much as forwarding that many calls.
"""


def connect(
    *,
    endpoints: Sequence[str] = (),
    ca_cert: str = "",
    client_cert: str = "",
    client_key: str = "",
    context: str = "",
    timeout: float = 10.0,
    origin: str = "",
) -> "Client":
    """Returns a client configured from the arguments, the environment or the local host.

    See `connection` for the order of precedence. `origin` identifies the automation job that makes
    the calls.
    """
    options = ConnectionOptions(
        endpoints=endpoints,
        ca_cert=ca_cert,
        client_cert=client_cert,
        client_key=client_key,
        context=context,
    )
    return Client(resolve(options), timeout=timeout, origin=origin)


class Client(
    RolloutCalls,
    JobCalls,
    SecretCalls,
    RouteCalls,
    PeeringCalls,
    ImportCalls,
    CustomResourceCalls,
    RankingCalls,
    AdmissionCalls,
    VolumeCalls,
    BackupCalls,
    ImageCalls,
    NodeCheckCalls,
    PushedImageCalls,
    AccessCalls,
    IdentityCalls,
    TaskCalls,
    NodeCalls,
    LeaseCalls,
    NotificationCalls,
    OutageCalls,
    StoreCalls,
    UsageCalls,
    DeclarationCalls,
):
    """A client for the Control API. It connects on the first call; close it, or use `with`.

    A read reflects every write that was acknowledged before it. With `stale`, any manager responds
    from its own state, which may be out of date. That also works without a quorum.
    """

    def __init__(self, connection: Connection, *, timeout: float = 10.0, origin: str = "") -> None:
        self.connection = connection
        self._origin = origin or origins.of_environment()
        self._timeout = timeout
        self._endpoints = list(connection.endpoints)
        """The endpoints in the order to try them. An endpoint that fails moves to the end."""
        self._channel: grpc.Channel | None = None
        self._stub: Any = None
        """The stub for the current channel."""
        self._endpoint = ""
        self._forwarded_calls = 0
        self._preferred_leader = ""
        """The leader that the client last switched to, so that an unreachable one is tried once."""
        self._open_calls = 0
        """The number of open streams and of calls that wait for their response. Switching to the
        leader closes the connection, which would end them.
        """
        self.mark = ""
        """The most recent mark that a response carried. See `api/context_fingerprint.py`."""
        self.exposure: ExposureGate | None = None
        """If set, it collects what the calls make reachable or readable, and applies `fail_on`."""

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, error: type[BaseException] | None, *_: object) -> None:
        if error is None and self._stub is not None:
            renewal.renew(self)
        self.close()

    def go_on_with(self, connection: Connection) -> None:
        """Uses the endpoints and credentials of `connection` from the next call on."""
        self.close()
        self.connection, self._endpoints = connection, list(connection.endpoints)

    def close(self) -> None:
        """Closes the connection. A later call opens a new one."""
        if self._channel is not None:
            self._channel.close()
        self._channel = self._stub = None

    # ------------------------------------------------------------ services

    def apply_service(
        self,
        spec: ServiceSpec,
        fields: Sequence[str],
        *,
        expected_version: int = 0,
        dry_run: bool = False,
        foresee: bool = False,
        foreseen: Iterable[ServiceSpec] = (),
    ) -> ServiceApplied:
        """Creates or updates a service. `fields` lists the fields of `spec` that the user set.

        With `foresee`, a dry run assumes that missing secrets, configs and volumes exist, because
        the steps that would create them are dry runs too. Its warnings list them. `foreseen` holds
        the services that a dry run should treat as already applied.
        """
        return self._rpc(
            "ApplyService",
            ServiceApplied,
            spec=spec,
            fields=fields,
            expected_version=expected_version,
            dry_run=dry_run,
            foresee=foresee,
            foreseen=list(foreseen),
        )

    def get_service(self, name: str, *, stale: bool = False) -> ServiceView:
        """Returns the service with its tasks. Raises NotFound if it does not exist."""
        return self._rpc("GetService", ServiceView, name=name, stale=stale)

    def list_services(
        self, *, stale: bool = False, summary: bool = False
    ) -> tuple[ServiceView, ...]:
        """Returns all services with their tasks, sorted by name. A long list is read in pages.

        `summary` is much faster in a large cluster. It lets the manager omit each view's `tasks`,
        `node_names` and `rollout`, the stored revisions, and all stored rollouts but the latest.
        """
        return self._rpc_pages(
            "ListServices",
            ServiceView,
            lambda view: view.service.spec.name,
            stale=stale,
            summary=summary,
        )

    def delete_service(
        self, name: str, *, expected_version: int = 0, dry_run: bool = False
    ) -> answers.ServiceDeleted:
        """Marks a service for removal. `waits.wait_service_gone` waits until it is gone."""
        return self._rpc(
            "DeleteService",
            answers.ServiceDeleted,
            name=name,
            expected_version=expected_version,
            dry_run=dry_run,
        )

    def watch_service(self, name: str, *, timeout: float) -> Iterator[ServiceView]:
        """Yields the service now and after each change, until it is removed.

        Raises DeadlineExceeded after `timeout` seconds.
        """
        return self._rpc_stream("WatchService", ServiceView, timeout, name=name)

    # ------------------------------------------------------------ mesh

    def measure_mesh(
        self, *, nodes: Sequence[str] = (), among: Sequence[str] = (), timeout: float = 20.0
    ) -> MeshView:
        """Probes the mesh links between all nodes, or a sample of them in a large cluster.

        `nodes` selects all links from and to the named nodes instead. `among` ignores all nodes
        that neither argument names. Raises NotFound for an unknown name in `nodes`.
        """
        request = warren_pb2.MeasureMeshRequest(nodes=nodes, among=among)
        response = self._call("MeasureMesh", request, timeout=timeout)
        # Managers of older releases ignore the selection.
        return mesh_reports.select(convert.from_message(response, MeshView), nodes, among)

    def rotate_keys(
        self,
        names: Sequence[str] = (),
        *,
        older_than: timedelta = timedelta(),
        dry_run: bool = False,
    ) -> tuple[str, ...]:
        """Starts a mesh key rotation on the given nodes, or on all, and returns those affected.

        `rotations.wait_rotated` waits for it to finish.
        """
        response = self._send("RotateKeys", names=names, dry_run=dry_run, older_than=older_than)
        return tuple(response.names)

    # ------------------------------------------------------------ cluster

    def get_cluster(self, *, stale: bool = False, members: bool = False) -> ClusterView:
        """Returns a cluster summary. `members` adds the log statistics of each manager."""
        return self._rpc("GetCluster", ClusterView, stale=stale, members=members)

    def apply_cluster(
        self,
        spec: ClusterSpec,
        fields: Sequence[str],
        *,
        expected_version: int = 0,
        dry_run: bool = False,
    ) -> answers.ClusterApplied:
        """Updates the cluster settings."""
        return self._rpc(
            "ApplyCluster",
            answers.ClusterApplied,
            spec=spec,
            fields=fields,
            expected_version=expected_version,
            dry_run=dry_run,
        )

    def create_join_token(self, role: NodeRole, expires_in: timedelta) -> JoinTokenView:
        """Creates a join token. Only this response contains the token itself."""
        return self._rpc(
            "CreateJoinToken", JoinTokenView, role=f"NODE_ROLE_{role.name}", expires_in=expires_in
        )

    def list_join_tokens(self) -> tuple[JoinTokenView, ...]:
        """Returns all join tokens, without their secret values."""
        return self._rpc_list("ListJoinTokens", JoinTokenView)

    def delete_join_token(self, token_id: str) -> bool:
        """Revokes a join token. Returns True if it existed."""
        return self._rpc_changed("DeleteJoinToken", id=token_id)

    def backup(self, *, timeout: float | None = None) -> tuple[BackupHead, Iterator[bytes]]:
        """Streams the complete cluster state in plaintext. Never write it to disk unencrypted."""
        parts = self._stream("Backup", warren_pb2.BackupRequest(), timeout)
        head = convert.from_message(next(parts).head, BackupHead)
        return head, (part.data for part in parts)

    def audit(
        self,
        *,
        since: timedelta = timedelta(),
        object: str = "",  # noqa: A002 - this is the name that users see
        by: str = "",
        timeout: float | None = None,
    ) -> Iterator[str]:
        """Yields the connected manager's audit trail as JSON lines, oldest first."""
        request = warren_pb2.ReadAuditRequest(object=object, by=by)
        if since:
            request.since.FromDatetime(datetime.now(UTC) - since)
        for part in self._stream("ReadAudit", request, timeout):
            yield from part.lines

    # ------------------------------------------------------------ tasks

    def events(
        self,
        *,
        service: str = "",
        since: timedelta = timedelta(),
        follow: bool = False,
        after: Bookmark = START,
        timeout: float | None = None,
    ) -> Iterator[Event]:
        """Yields events, oldest first. With `follow`, continues indefinitely across managers.

        Each manager reports the events that it has seen itself, so some may be repeated or missed
        after a failover.
        """
        kinds = max(warren_pb2.EventKind.values())
        request = warren_pb2.EventsRequest(service=service, follow=follow, kinds=kinds)
        request.since.FromTimedelta(since)
        while True:
            # The stream may have broken before all events of the last index were read.
            request.after = max(after.index - 1, 0)
            try:
                for message in self._stream("Events", request, timeout):
                    event = convert.from_message(message, Event)
                    if not after.knows(event):
                        after = after.moved(event)
                        request.ClearField("since")
                        yield event
            except Unavailable:
                if not follow or timeout is not None:
                    raise
                time.sleep(_RETRY_DELAY)
                continue
            if not follow:
                return

    def execute(self, task: str, command: Sequence[str], *, timeout: timedelta) -> answers.Executed:
        """Runs a command in a running task and waits for it to exit. It is never retried."""
        request = warren_pb2.ExecRequest(task=task, command=command)
        request.timeout.FromTimedelta(timeout)
        response = self._call(
            "Exec",
            request,
            timeout=timeout.total_seconds() + self._timeout,
        )
        return convert.from_message(response, answers.Executed)

    def run(
        self,
        task: str,
        command: Sequence[str],
        *,
        has_input: bool = False,
        terminal: tuple[int, int] | None = None,
        timeout: timedelta = timedelta(),
        user: str = "",
        env: Mapping[str, str] | None = None,
        working_dir: str = "",
        detach: bool = False,
    ) -> RunningCommand:
        """Starts a command in a running task, with streamed input and output. It is never retried.

        `terminal` allocates a terminal with that many columns and rows. A `timeout` of 0 means no
        limit. `user` (`USER` or `USER:GROUP`) overrides the task's user. With `detach`, the command
        keeps running without a stream, and the exit code is 0 once it has started.
        """
        start = warren_pb2.ExecStart(
            task=task,
            command=command,
            input=has_input,
            user=user,
            env=[f"{name}={value}" for name, value in (env or {}).items()],
            working_dir=working_dir,
            detach=detach,
        )
        start.timeout.FromTimedelta(timeout)
        if terminal is not None:
            start.terminal.columns, start.terminal.rows = terminal
        return self.open_stream("ExecStreamAsUser" if user else "ExecStream", start)

    def attach(
        self,
        job: str,
        *,
        has_input: bool = False,
        terminal: tuple[int, int] | None = None,
        timeout: timedelta = timedelta(),
        on_wait: Callable[[str], None] = lambda _: None,
    ) -> RunningCommand:
        """Starts the command of a one-off job, as `run` does. `timeout` limits only the start."""
        start = warren_pb2.ExecStart(task=job, input=has_input)
        start.timeout.FromTimedelta(timeout)
        if terminal is not None:
            start.terminal.columns, start.terminal.rows = terminal
        return self.open_stream("Attach", start, on_wait)

    def open_stream(
        self,
        method: str,
        start: warren_pb2.ExecStart,
        on_wait: Callable[[str], None] = lambda _: None,
    ) -> RunningCommand:
        """Starts a command, a copy or a forwarded connection."""
        self._fit(start)
        self._renew_before_stream()
        attempts = Attempts(method, self._timeout, self._origin)

        def explain(error: grpc.RpcError) -> WarrenError:
            attempts.note(error)
            return attempts.told(self._stream_error(error))

        def begin(call: Callable[..., Any]) -> RunningCommand:
            metadata = attempts.next_metadata()
            return RunningCommand(
                lambda inputs: call(inputs, metadata=metadata), start, explain, on_wait
            )

        self._open_calls += 1  # Never decremented: only the caller knows when the command ends.
        return self._retry(attempts, begin)

    # ------------------------------------------------------------ transport

    def _call(
        self, method: str, request: Any, *, timeout: float | None = None, duration: float = 0.0
    ) -> Any:
        if self.exposure is not None:
            self.exposure.prepare(request)
        self._fit(request)
        dry_run = getattr(request, "dry_run", False)
        attempts = Attempts(
            method, timeout or self._timeout, self._origin, duration, dry_run=dry_run
        )

        def ask(call: Any) -> Any:
            self._open_calls += 1
            try:
                response, state = call.with_call(
                    request, timeout=attempts.patience(), metadata=attempts.next_metadata()
                )
            finally:
                self._open_calls -= 1
            marks = dict(state.trailing_metadata() or ())
            self.mark = marks.get(context_fingerprint.KEY, self.mark)
            self._record_forwarding(marks.get(status.LEADER_KEY, ""))
            if getattr(response, "changed", False) and not dry_run:
                self.has_changed = True
            if self.exposure is not None:
                self.exposure.record(response)
            return response

        return self._retry(attempts, ask)

    def _stream(self, method: str, request: Any, timeout: float | None) -> Iterator[Any]:
        """Yields a stream's messages. The call is retried only until the first one arrives."""
        self._fit(request)
        self._renew_before_stream()
        attempts = Attempts(method, timeout, self._origin)

        def open_stream(call: Callable[..., Any]) -> tuple[Any, Any]:
            stream = call(request, timeout=attempts.left(), metadata=attempts.next_metadata())
            return stream, next(stream, None)

        try:
            stream, message = self._retry(attempts, open_stream)
        except Unavailable:  # Callers reopen their streams without limit.
            renewal.replace_if_expired(self)
            raise
        self._open_calls += 1
        try:
            while message is not None:
                yield message
                message = next(stream, None)
        except grpc.RpcError as error:
            raise self._stream_error(error) from None
        finally:
            self._open_calls -= 1
            stream.cancel()

    def _renew_before_stream(self) -> None:
        if not self._open_calls:  # A renewal closes the connection.
            renewal.renew(self)

    def _fit(self, request: Any) -> None:
        """Raises FailedPrecondition if an older leader would drop a part of the request."""
        if not request_versions.fits(request, request_versions.FIRST_RELEASE):
            # The answer is not cached, because a client can outlive a downgrade of the managers.
            request_versions.fit(request, request_versions.supported_by(self.get_cluster()))

    def _record_forwarding(self, leader: str) -> None:
        """Records that a call was forwarded to `leader` (empty if it was not), and may switch.

        The client only ever switches to an endpoint that the user configured.
        """
        self._forwarded_calls = self._forwarded_calls + 1 if leader else 0
        if (
            self._forwarded_calls < MAX_FORWARDED_CALLS
            or self._open_calls
            or leader == self._preferred_leader
        ):
            return
        if leader in self._endpoints:
            self.close()
            self._endpoints.remove(leader)
            self._endpoints.insert(0, leader)
            self._preferred_leader, self._forwarded_calls = leader, 0

    def _retry(self, attempts: Attempts, attempt: Callable[[Callable[..., Any]], T]) -> T:
        """Runs `attempt` with retries and returns the first successful response."""
        failures: dict[str, str] = {}
        # All attempts use one credential: a manager recognizes a retry by the name of its caller.
        renewal.refresh_session(self, is_idle=not self._open_calls)
        while True:
            call = getattr(self._ensure_stub(attempts, failures), attempts.method)
            try:
                return attempt(call)
            except grpc.RpcError as error:
                failure = attempts.note(error)
                should_retry = attempts.goes_on(error, failure, _RETRY_DELAY)
                if should_retry:
                    self._fail_over(failures, error, failure)
                else:
                    raise self._final_error(attempts, failures, error, failure) from None

    def _fail_over(
        self, failures: dict[str, str], error: grpc.RpcError, failure: WarrenError
    ) -> None:
        """Moves to the next endpoint. For the rest of this call, a failed one is tried last."""
        if status.is_from_manager(error):
            time.sleep(_RETRY_DELAY)
        elif self._endpoint not in failures and len(self._endpoints) > len(failures) + 1:
            # Diagnosing the failure takes time, and another endpoint may respond immediately.
            if never_sent(error) or isinstance(failure, DeadlineExceeded):
                failures[self._endpoint] = ""
        else:
            reason = diagnosis.explain(self._endpoint, self.connection)
            if reason or never_sent(error):
                failures[self._endpoint] = reason or failure.message
        self._rotate_endpoint()

    def _final_error(
        self,
        attempts: Attempts,
        failures: dict[str, str],
        error: grpc.RpcError,
        failure: WarrenError,
    ) -> WarrenError:
        """Returns the error to raise, and moves an unresponsive manager to the end of the list."""
        if status.is_from_manager(error) or not isinstance(failure, DeadlineExceeded | Unavailable):
            return attempts.told(renewal.with_advice(self, failure))
        endpoint = self._endpoint
        self._rotate_endpoint()
        reason = diagnosis.explain(endpoint, self.connection)
        failures[endpoint] = reason or failure.message
        if isinstance(failure, DeadlineExceeded) and not reason:
            # The last attempt may have had very little time, so the previous error is the real
            # cause.
            timed_out = DeadlineExceeded(f"{endpoint} did not respond in time")
            return attempts.told(attempts.previous_refusal or timed_out)
        return attempts.told(self._unavailable_error(failures))

    def _stream_error(self, error: grpc.RpcError) -> WarrenError:
        """Returns the error for an interrupted stream, and moves on from an unreachable manager."""
        failure = status.error_from_rpc(error)
        if status.is_from_manager(error) or not isinstance(failure, Unavailable):
            return renewal.with_advice(self, failure)
        endpoint = self._endpoint
        self._rotate_endpoint()
        reason = diagnosis.explain(endpoint, self.connection) or "the connection was lost"
        return Unavailable(f"{endpoint}: {reason}")

    def _ensure_stub(self, attempts: Attempts, failures: dict[str, str]) -> Any:
        """Returns the current stub, or connects to the first usable endpoint that listens."""
        if self._stub is not None:
            return self._stub
        candidates = [e for e in self._endpoints if e not in failures]
        # An endpoint that failed without a diagnosis may be slow, and the only one that is left.
        candidates += [e for e, reason in failures.items() if not reason]
        timeout = min(CONNECT_TIMEOUT, attempts.left() or CONNECT_TIMEOUT)
        self._endpoint, unreachable = diagnosis.first_listening(candidates, timeout)
        failures.update(unreachable)
        if not self._endpoint:
            raise attempts.told(self._unavailable_error(failures))
        self._channel = self._open(self._endpoint)
        self._stub = ControlStub(self._channel)
        return self._stub

    def _open(self, endpoint: str) -> grpc.Channel:
        credentials = self.connection.credentials
        if credentials is None or endpoint.startswith("unix:"):
            return channels.for_user(endpoint, None)
        return channels.for_user(
            endpoint,
            grpc.ssl_channel_credentials(
                credentials.ca_cert.encode(),
                credentials.client_key.encode(),
                credentials.client_cert.encode(),
            ),
        )

    def _rotate_endpoint(self) -> None:
        """Closes the connection and moves its endpoint to the end of the list."""
        self.close()
        self._endpoints.remove(self._endpoint)
        self._endpoints.append(self._endpoint)

    def _unavailable_error(self, failures: dict[str, str]) -> Unavailable:
        """Returns an error that lists why each endpoint failed."""
        for endpoint, reason in failures.items():
            if not reason:
                why = diagnosis.explain(endpoint, self.connection)
                failures[endpoint] = why or "did not respond in time"
        return Unavailable("; ".join(f"{endpoint}: {why}" for endpoint, why in failures.items()))


# These names were released and remain as aliases.
PASSED_ON = MAX_FORWARDED_CALLS
