"""Simulates workers that have sessions with the real dispatcher and run no containers.

The image name determines a task's state, which it reaches immediately. With `fails` it has failed
three times, with `hangs` it keeps pulling the image, and with `ends` it succeeds. The task of a job
succeeds unless the name contains `stays`, or it waits for a client. All other tasks run.
"""

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from ipaddress import IPv4Network
from typing import Any

import warren
from warren.api import convert, warren_pb2
from warren.core.assignments.assignment_deltas import apply_delta
from warren.core.cluster.identity_names import needs_identity
from warren.manager.workers.dispatcher import Dispatcher
from warren.model.assignments import Assignment, AssignmentDelta
from warren.model.errors import WarrenError
from warren.model.identity_ca import IdentityReport, ServedIdentity
from warren.model.image_settings import ImageSettings
from warren.model.images import ImageFindings
from warren.model.links import BorderReport, LinkReport
from warren.model.node_checks import (
    NodeCheckAction,
    NodeCheckOrder,
    NodeCheckReport,
    NodeCheckResult,
    NodeCheckStep,
)
from warren.model.nodes import Node, NodeMesh
from warren.model.pushed_images import HoldOrder
from warren.model.service_graph import NodeCalls, PairCalls
from warren.model.tasks import DesiredState, Task, TaskState, TaskStatus
from warren.model.usage_history import NodeSamples
from warren.model.usages import NodeUsage
from warren.model.views import MeshLink, NodeImages
from warren.pki import identity_certificates
from warren.testing.builders import a_mesh_key
from warren.worker.tasks.pushed_images import PushedImages

from tests.harness.in_memory.backups import ScriptedBackups
from tests.harness.in_memory.commands import ScriptedCommands
from tests.harness.in_memory.images import ImageStores
from tests.harness.in_memory.transfers import ScriptedTransfers
from tests.unit.manager.identity_kit import a_public_key
from tests.unit.manager.manager_kit import ScriptedWorker

HEARTBEAT_SECONDS = 1.0
MTU = 1420


@dataclass(kw_only=True)
class Hosts:
    """The simulated state of the workers' hosts. Tests may change it at any time."""

    commands: ScriptedCommands = field(default_factory=ScriptedCommands)
    log_lines: list[warren_pb2.LogLine] = field(default_factory=list)
    """The log lines. The `task_id` of each is the name of its task, such as `web.1`."""
    images: dict[str, NodeImages] = field(default_factory=dict)
    """The images on each node."""
    image_findings: dict[str, ImageFindings] = field(default_factory=dict)
    """The registry's metadata for each image. Other images count as imported."""
    image_errors: dict[str, str] = field(default_factory=dict)
    """The error with which every pull and inspection of an image fails, by image."""
    registry_passwords: list[str] = field(default_factory=list)
    """The passwords with which images were inspected."""
    slow_images: set[str] = field(default_factory=set)
    """The images whose pre-pull never ends."""
    prepulled: list[tuple[str, str]] = field(default_factory=list)
    """The node and the image of each request to pre-pull."""
    usages: dict[str, list[NodeUsage]] = field(default_factory=dict)
    """The next measurements, by node."""
    samples: dict[tuple[str, str], NodeSamples] = field(default_factory=dict)
    """The usage history by node ID and key."""
    calls: list[PairCalls] = field(default_factory=list)
    """The calls that every node with a task of the caller reports."""
    cut_links: set[tuple[str, str]] = field(default_factory=set)
    """The pairs of source and target between which the mesh drops all traffic."""
    check_errors: dict[str, tuple[NodeCheckStep, str]] = field(default_factory=dict)
    """The step at which a node's check fails, and the error."""
    check_orders: list[tuple[str, NodeCheckOrder]] = field(default_factory=list)
    """The node and the order of each request of a node check."""
    border_seed: str = ""
    """The seed of the border nodes' keys, which differ between peered clusters. With a seed, border
    nodes report their key, and report every link as up.
    """
    transfers: ScriptedTransfers = field(default_factory=ScriptedTransfers)
    backups: ScriptedBackups = field(default_factory=ScriptedBackups)
    image_stores: ImageStores = field(default_factory=ImageStores)
    rotate_keys: bool = True
    stop_tasks: bool = True


def rotated(public_key: str) -> str:
    """Returns the mesh key that follows this one."""
    return a_mesh_key(public_key)


class SimulatedWorker:
    """The worker of one node."""

    def __init__(
        self,
        node: Node,
        hosts: Hosts,
        dispatcher: Dispatcher,
        begin_stream: Callable[[str], None],
        pushed_images: PushedImages,
    ) -> None:
        self._pushed_images = pushed_images
        self._node = node
        self._hosts = hosts
        self._begin_stream = begin_stream
        self._session = ScriptedWorker(dispatcher, node.id)
        self._assignment: Assignment | None = None
        self._statuses: dict[str, TaskStatus] = {}
        self._identities: dict[str, ServedIdentity | None] = {}
        self._identity_step = 0
        self._border: BorderReport | None = None

    @property
    def assignment(self) -> Assignment:
        """The latest assignment."""
        assert self._assignment is not None
        return self._assignment

    async def run(self) -> None:
        """Serves the session until this task is canceled."""
        description = replace(self._node.description, warren=warren.__version__, mtu=MTU)
        self._session.say(
            hello=warren_pb2.Hello(
                description=convert.to_message(description),
                serves_images=True,
                takes_streams=True,
                copies_files=True,
                follows_ca=True,
                guards=True,
                examines_images=True,
                measures_usage=True,
                keeps_usage_history=True,
                incremental=True,
                samples_mesh=True,
                checks_node=True,
            )
        )
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(self._send_heartbeats())
                while True:
                    self._handle(await self._session.receive(), group)
        finally:
            self._session.session.cancel()
            await asyncio.gather(self._session.session, return_exceptions=True)

    def report(self, task: Task, **values: Any) -> None:
        """Reports the status of a task with these fields changed."""
        before = self._statuses.get(task.id, task.status)
        status = self._statuses[task.id] = replace(before, since=datetime.now(UTC), **values)
        report = warren_pb2.TaskReport(task_id=task.id, status=convert.to_message(status))
        self._session.say(status=warren_pb2.StatusReport(tasks=[report]))

    def announce_restart(self) -> None:
        """Asks the leader not to mark the node as down when the session ends."""
        self._session.say(away=warren_pb2.Away())

    async def _send_heartbeats(self) -> None:
        while True:
            await asyncio.sleep(HEARTBEAT_SECONDS)
            self._session.say(heartbeat=warren_pb2.Heartbeat())

    def _handle(self, message: warren_pb2.ManagerMessage, group: asyncio.TaskGroup) -> None:
        match kind := message.WhichOneof("message"):
            case "assignment":
                self._follow(convert.from_message(message.assignment, Assignment))
            case "delta":
                assert self._assignment is not None, "the whole assignment comes first"
                delta = convert.from_message(message.delta, AssignmentDelta)
                self._follow(apply_delta(self._assignment, delta))
            case "ca_trust":
                self._session.say(ca_followed=warren_pb2.CaFollowed(step=message.ca_trust.step))
            case "identity_trust":
                self._identity_step = message.identity_trust.step
                self._request_identities(renew=True)
            case "identities":
                self._accept_identities(message.identities)
            case "exec_stream":
                self._begin_stream(message.exec_stream.stream)
            case "transfer" | "backup":
                script = self._hosts.transfers if kind == "transfer" else self._hosts.backups
                if (result := script.answer(self._node.id, getattr(message, kind))) is not None:
                    self._session.say(**{kind: result})
            case "hold":
                group.create_task(self._hold(message.hold))
            case "fetch_image":
                self._prepull(message.fetch_image)
            case "heard" | "files" | "cancel":
                pass
            case _:
                request = getattr(message, str(kind))
                name, answer = self._answer(str(kind), request)
                answer.request_id = request.request_id
                self._session.say(**{name: answer})

    async def _hold(self, command: warren_pb2.HoldCommand) -> None:
        answer = warren_pb2.HoldAnswer(request_id=command.request_id)
        try:
            order = convert.from_message(command.order, HoldOrder)
            answer.digests.extend(await self._pushed_images.perform(order))
        except WarrenError as error:
            answer.error = str(error)
        self._session.say(hold=answer)

    def _check(self, order: NodeCheckOrder) -> NodeCheckReport:
        name, hosts = self._node.id, self._hosts
        hosts.check_orders.append((name, order))
        errors = dict([hosts.check_errors[name]] if name in hosts.check_errors else [])
        *local, connect, end = NodeCheckStep
        steps = {NodeCheckAction.CONNECT: [connect], NodeCheckAction.END: [end]}
        if order.action is NodeCheckAction.CONNECT:
            (target, _), *_ = (each for each in hosts.check_orders if each[1].id == order.id)
            errors[connect] = f"{order.endpoints[0]}: timed out" * (
                (name, target) in hosts.cut_links
            )
        return NodeCheckReport(
            results=tuple(
                NodeCheckResult(step=step, error=errors.get(step, ""))
                for step in steps.get(order.action, local)
            ),
            address=str(IPv4Network(self.assignment.mesh.subnet)[2]),
            port=65535,
        )

    def _prepull(self, command: warren_pb2.FetchImageCommand) -> None:
        self._hosts.prepulled.append((self._node.id, command.image))
        error = self._hosts.image_errors.get(command.image, "")
        if command.image not in self._hosts.slow_images:
            answer = warren_pb2.ImageFetched(request_id=command.request_id, error=error)
            self._session.say(image_fetched=answer)

    def _follow(self, assignment: Assignment) -> None:
        self._assignment = assignment
        self._pushed_images.assign(assignment)
        for task in assignment.tasks:
            state = self._statuses.get(task.id, task.status).state
            if state.terminal:
                continue
            if task.desired is not DesiredState.RUNNING:
                if self._hosts.stop_tasks:
                    self.report(task, state=TaskState.STOPPED, address="")
            elif state is TaskState.ASSIGNED:
                found = self._hosts.image_findings.get(task.template.image)
                self.report(task, **_outcome(task), image_digest=found.digest if found else "")
        self._request_identities(renew=False)
        self._report_links(assignment)
        if assignment.mesh.rotating and self._hosts.rotate_keys:
            self._session.say(mesh_keys=_mesh_keys(assignment.mesh))
        self._session.say(carried=warren_pb2.Carried(index=assignment.index))

    def _report_links(self, assignment: Assignment) -> None:
        if assignment.border is None or not self._hosts.border_seed:
            return
        report = BorderReport(
            public_key=a_mesh_key(f"{self._hosts.border_seed} {self._node.id}"),
            links=tuple(LinkReport(block=link.block, up=True) for link in assignment.border.links),
        )
        if report != self._border:
            self._border = report
            self._session.say(border=convert.to_message(report))

    def _request_identities(self, *, renew: bool) -> None:
        tasks = self._assignment.tasks if self._assignment is not None else ()
        known = {} if renew else self._identities
        self._identities = {task.id: known.get(task.id) for task in tasks if needs_identity(task)}
        requests = [
            warren_pb2.IdentityRequest(task_id=task_id, public_key=a_public_key())
            for task_id in self._identities.keys() - known.keys()
        ]
        if requests:
            self._session.say(identity_requests=warren_pb2.IdentityRequests(requests=requests))
        self._report_identities()

    def _accept_identities(self, message: warren_pb2.IssuedIdentities) -> None:
        for each in message.identities:
            if each.certificate:
                issued_at, expires_at = identity_certificates.validity(each.certificate)
                self._identities[each.task_id] = ServedIdentity(
                    task_id=each.task_id, issued_at=issued_at, expires_at=expires_at
                )
        self._report_identities()

    def _report_identities(self) -> None:
        served = tuple(filter(None, self._identities.values()))
        if self._identity_step and len(served) == len(self._identities):
            report = IdentityReport(step=self._identity_step, identities=served)
            self._session.say(identity_report=convert.to_message(report))

    def _answer(self, kind: str, request: Any) -> tuple[str, Any]:
        if kind == "check":
            report = self._check(convert.from_message(request.order, NodeCheckOrder))
            return kind, warren_pb2.CheckAnswer(report=convert.to_message(report))
        """Returns the name and value of the `WorkerMessage` field that responds to the request."""
        match kind:
            case "logs":
                return "logs", warren_pb2.LogChunk(
                    lines=self._logs(request), end=not request.follow
                )
            case "exec":
                return "exec", warren_pb2.ExecResult(response=self._execute(request.command))
            case "measure":
                return "measured", warren_pb2.MeshMeasured(links=self._links())
            case "delete_volume":
                self._hosts.transfers.deleted.append((self._node.id, "old copy"))
                return "volumes", warren_pb2.VolumesAnswer()
            case "measure_volumes":
                return "volumes", warren_pb2.VolumesAnswer()
            case "images":
                images = convert.to_message(self._images(request))
                return "images", warren_pb2.ImagesAnswer(images=images)
            case "examine_image":
                self._hosts.registry_passwords.extend(filter(None, [request.auth.password]))
                return "image_examined", self._examine(request.image)
            case "measure_usage":
                scripted = self._hosts.usages.get(self._node.id)
                usage = scripted.pop(0) if scripted else NodeUsage(node="")
                return "usage", warren_pb2.UsageAnswer(usage=convert.to_message(usage))
            case "read_samples":
                none = NodeSamples(age=timedelta(), uptime=timedelta(days=1))
                samples = self._hosts.samples.get((self._node.id, request.keys[0]), none)
                return "samples", warren_pb2.SamplesAnswer(samples=convert.to_message(samples))
            case "measure_calls":
                return "calls", warren_pb2.CallsAnswer(calls=self._calls(request.services))
        raise AssertionError(f"the simulated worker does not know the request {kind}")

    def _calls(self, services: Sequence[str]) -> Any:
        task_ids = tuple(task.id for task in self.assignment.tasks if task.service in services)
        pairs = tuple(pair for pair in self._hosts.calls if pair.caller in services)
        return convert.to_message(NodeCalls(task_ids=task_ids, pairs=pairs))

    def _logs(self, request: warren_pb2.LogsCommand) -> list[warren_pb2.LogLine]:
        """Returns the log lines, ignoring the time range as workers of the first release do."""
        lines = []
        for task_id in request.task_ids:
            service, slot, _ = task_id.rsplit("-", 2)
            own = [line for line in self._hosts.log_lines if line.task_id == f"{service}.{slot}"]
            for line in own[-request.tail :] if request.tail > 0 else own:
                lines.append(warren_pb2.LogLine.FromString(line.SerializeToString()))
                lines[-1].task_id = task_id
        return sorted(lines, key=lambda line: line.time.ToNanoseconds())

    def _execute(self, command: Sequence[str]) -> warren_pb2.ExecResponse:
        self._hosts.commands.started.append(tuple(command))
        output = self._hosts.commands.output
        return warren_pb2.ExecResponse(
            stdout=output.stdout, stderr=output.stderr, exit_code=output.exit_code
        )

    def _examine(self, image: str) -> warren_pb2.ImageExamined:
        findings = self._hosts.image_findings.get(image)
        if findings is None and image in self._hosts.image_errors:
            return warren_pb2.ImageExamined(error=self._hosts.image_errors[image])
        findings = findings or ImageFindings(digest="", user="app", settings=ImageSettings())
        return warren_pb2.ImageExamined(findings=convert.to_message(findings))

    def _links(self) -> list[warren_pb2.MeshLink]:
        assert self._assignment is not None
        links = []
        for peer in self._assignment.peers:
            link = MeshLink(source=self._node.spec.name, target=peer.name, endpoint=peer.endpoint)
            if (link.source, link.target) not in self._hosts.cut_links:
                link = replace(
                    link,
                    reachable=True,
                    latency=timedelta(milliseconds=0.5),
                    mtu=MTU,
                    handshake_age=timedelta(seconds=7),
                )
            links.append(convert.to_message(link))
        return links

    def _images(self, request: warren_pb2.ImagesCommand) -> NodeImages:
        name = self._node.spec.name
        found = self._hosts.images.get(name, NodeImages(node=name))
        if not request.prune:
            return found
        unused = tuple(image for image in found.images if not image.kept_for)
        if request.dry_run:
            return replace(found, images=unused)
        kept = tuple(image for image in found.images if image.kept_for)
        self._hosts.images[name] = replace(found, images=kept)
        return replace(found, images=unused, freed=sum(image.size for image in unused))


def _outcome(task: Task) -> dict[str, Any]:
    image = task.template.image
    if "fails" in image:
        return {
            "state": TaskState.RESTARTING,
            "failures": 3,
            "exit_code": 1,
            "last_log": "KeyError: DATABASE_URL\x1b[2J",
        }
    if "hangs" in image:
        return {"state": TaskState.PREPARING, "message": "pulling the image"}
    waits = task.template.one_off is not None and task.template.one_off.attached
    if "ends" in image or (task.run and "stays" not in image and not waits):
        return {"state": TaskState.COMPLETE, "failures": 1, "exit_code": 0}
    return {"state": TaskState.RUNNING, "address": f"10.88.1.{task.slot}"}


def _mesh_keys(mesh: NodeMesh) -> warren_pb2.MeshKeys:
    if mesh.switching:
        return warren_pb2.MeshKeys(public_key=mesh.next_public_key)
    return warren_pb2.MeshKeys(public_key=mesh.public_key, next_public_key=rotated(mesh.public_key))
