"""Reads instances from the runtime by label. Only `containerd.py` uses it.

A listing takes two calls, regardless of the number of tasks. The lists lack addresses, timestamps
and exit codes, so these are fetched individually and cached: a sandbox's address, an exited
container's status and a running container's start time never change.
"""

import asyncio
import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from datetime import UTC, datetime
from typing import TypeVar

import grpc

from warren.drivers.runtime import cri_errors, cri_pb2_grpc, cri_requests
from warren.drivers.runtime import cri_pb2 as cri
from warren.drivers.runtime.protocols import StartRequest
from warren.model.errors import DriverError
from warren.model.instances import Instance, InstanceState

_CALL_TIMEOUT = 10.0
_Labeled = TypeVar("_Labeled", cri.Container, cri.PodSandbox)


class InstanceReader:
    """Finds the instances of one cluster on this host."""

    def __init__(
        self,
        runtime: "Callable[[], cri_pb2_grpc.RuntimeServiceAsyncStub]",
        cluster_id: str,
        *,
        hides_reserve: bool = False,
    ) -> None:
        """Omits reserve sandboxes without a container from listings if `hides_reserve` is set."""
        self._runtime = runtime
        self._cluster_id = cluster_id
        self._addresses: dict[str, str] = {}
        self._statuses: dict[str, cri.ContainerStatus] = {}
        self._hides_reserve = hides_reserve
        self.empty_reserve_ids: frozenset[str] = frozenset()
        """The IDs of the empty reserve sandboxes that the last listing omitted."""

    async def read(self) -> tuple[Instance, ...]:
        """Returns all instances, sorted by task and attempt."""
        labels = {cri_requests.CLUSTER: self._cluster_id}
        sandboxes, containers = await asyncio.gather(
            self._sandboxes(labels), self._containers(labels)
        )
        self._evict_all_but({item.id for item in sandboxes}, {item.id for item in containers})
        hidden = _empty_reserve_ids(sandboxes, containers) if self._hides_reserve else frozenset()
        found = await self._instances((s for s in sandboxes if s.id not in hidden), containers)
        self.empty_reserve_ids = hidden
        return found

    async def find(self, order: StartRequest) -> Instance | None:
        """Returns the instance with the request's attempt and template. Its sandbox may be
        older.
        """
        labels = cri_requests.labels(order, self._cluster_id)
        containers = _for_container(order, await self._containers(labels))
        if not containers:
            return None
        sandboxes = await self._sandboxes({cri_requests.CLUSTER: self._cluster_id})
        used = {item.pod_sandbox_id for item in containers}
        own = tuple(item for item in sandboxes if item.id in used)
        found = await self._instances(own, containers)
        return found[0] if found else None

    async def sandboxes_of(self, order: StartRequest) -> tuple[str, ...]:
        """Returns the IDs of all sandboxes created for the attempt, regardless of template."""
        labels = cri_requests.attempt_labels(order, self._cluster_id)
        return tuple(item.id for item in _for_container(order, await self._sandboxes(labels)))

    async def containers_of(self, order: StartRequest) -> tuple[cri.Container, ...]:
        """Returns all containers that were created for the attempt."""
        labels = cri_requests.attempt_labels(order, self._cluster_id)
        return _for_container(order, await self._containers(labels))

    async def alive(self, sandbox_id: str) -> cri.PodSandboxStatus | None:
        """Returns the sandbox's status if it is ready for new containers, or None."""
        request = cri.PodSandboxStatusRequest(pod_sandbox_id=sandbox_id)
        try:
            response = await self._runtime().PodSandboxStatus(request, timeout=_CALL_TIMEOUT)
        except grpc.aio.AioRpcError as error:
            if not cri_errors.is_not_found(error):
                raise
            return None
        if response.status.state != cri.SANDBOX_READY:
            return None
        self._addresses[sandbox_id] = _address(response.status)
        return response.status

    async def is_shared(self, sandbox_id: str, container_id: str) -> bool:
        """Returns True if the sandbox has other containers."""
        request = cri.ListContainersRequest(filter=cri.ContainerFilter(pod_sandbox_id=sandbox_id))
        response = await self._runtime().ListContainers(request, timeout=_CALL_TIMEOUT)
        return any(item.id != container_id for item in response.containers)

    async def address(self, sandbox_id: str) -> str:
        """Returns the sandbox's IPv4 address."""
        if sandbox_id not in self._addresses:
            request = cri.PodSandboxStatusRequest(pod_sandbox_id=sandbox_id)
            response = await self._runtime().PodSandboxStatus(request, timeout=_CALL_TIMEOUT)
            self._addresses[sandbox_id] = _address(response.status)
        return self._addresses[sandbox_id]

    async def sandbox_image(self, sandbox_id: str) -> str:
        """Returns the image that a sandbox runs. Not every runtime's configuration names it."""
        image = await image_of(self._runtime(), sandbox_id)
        if not image:
            raise DriverError("the container runtime does not report the image of the sandbox")
        return image

    async def status(self, container_id: str) -> cri.ContainerStatus:
        """Fetches the container's current status."""
        request = cri.ContainerStatusRequest(container_id=container_id)
        response = await self._runtime().ContainerStatus(request, timeout=_CALL_TIMEOUT)
        self._statuses[container_id] = response.status
        return response.status

    def evict(self, sandbox_id: str, container_id: str) -> None:
        """Evicts a removed sandbox and container from the cache."""
        self._addresses.pop(sandbox_id, None)
        self._statuses.pop(container_id, None)

    async def _instances(
        self, sandboxes: Iterable[cri.PodSandbox], containers: Iterable[cri.Container]
    ) -> tuple[Instance, ...]:
        """Returns one instance for each container, and one for each empty sandbox."""
        known = {item.id: item for item in sandboxes}
        empty = known.keys() - {item.pod_sandbox_id for item in containers}
        found = await asyncio.gather(
            *(
                self._instance(known[item.pod_sandbox_id], item)
                if item.pod_sandbox_id in known
                else self._orphan(item)
                for item in containers
            )
        )
        bare = (
            replace(_broken(known[key].labels, key), message="its container is missing")
            for key in empty
        )
        return tuple(
            sorted((*found, *bare), key=lambda i: (i.task_id, i.container, i.attempt, i.sandbox_id))
        )

    async def _sandboxes(self, labels: Mapping[str, str]) -> tuple[cri.PodSandbox, ...]:
        request = cri.ListPodSandboxRequest(filter=cri.PodSandboxFilter(label_selector=labels))
        response = await self._runtime().ListPodSandbox(request, timeout=_CALL_TIMEOUT)
        return tuple(response.items)

    async def _containers(self, labels: Mapping[str, str]) -> tuple[cri.Container, ...]:
        request = cri.ListContainersRequest(filter=cri.ContainerFilter(label_selector=labels))
        response = await self._runtime().ListContainers(request, timeout=_CALL_TIMEOUT)
        return tuple(response.containers)

    async def _instance(self, sandbox: cri.PodSandbox, container: cri.Container) -> Instance:
        """Builds an instance with the container's attempt, as the sandbox may be from an older
        one.
        """
        broken = replace(_broken(container.labels, sandbox.id), container_id=container.id)
        ready = sandbox.state == cri.SANDBOX_READY
        try:
            status = await self._cached_status(container)
            address = await self.address(sandbox.id) if ready else ""
        except grpc.aio.AioRpcError as error:
            if not cri_errors.is_not_found(error):
                raise
            return replace(broken, message="it was removed while it was being read")
        if status.state == cri.CONTAINER_RUNNING and not ready:
            started_at = _time(status.started_at)
            return replace(broken, message="its sandbox is dead", started_at=started_at)
        if status.state == cri.CONTAINER_CREATED:
            return replace(broken, message="its container was never started")
        return instance(
            task_id=broken.task_id,
            container=broken.container,
            attempt=broken.attempt,
            sandbox_id=sandbox.id,
            status=status,
            address=address,
        )

    async def _orphan(self, container: cri.Container) -> Instance:
        broken = _broken(container.labels, container.pod_sandbox_id)
        return replace(broken, container_id=container.id, message="its sandbox is missing")

    async def _cached_status(self, container: cri.Container) -> cri.ContainerStatus:
        cached = self._statuses.get(container.id)
        if cached is not None and cached.state == container.state:
            return cached
        return await self.status(container.id)

    def _evict_all_but(self, sandbox_ids: set[str], container_ids: set[str]) -> None:
        for sandbox_id in self._addresses.keys() - sandbox_ids:
            del self._addresses[sandbox_id]
        for container_id in self._statuses.keys() - container_ids:
            del self._statuses[container_id]


async def image_of(runtime: "cri_pb2_grpc.RuntimeServiceAsyncStub", sandbox_id: str) -> str:
    """Returns the image that a sandbox runs, or an empty string if the runtime does not say."""
    request = cri.PodSandboxStatusRequest(pod_sandbox_id=sandbox_id, verbose=True)
    response = await runtime.PodSandboxStatus(request, timeout=_CALL_TIMEOUT)
    return str(json.loads(response.info.get("info", "{}")).get("image") or "")


def instance(
    *,
    task_id: str,
    attempt: int,
    sandbox_id: str,
    status: cri.ContainerStatus,
    address: str,
    container: str = "",
) -> Instance:
    """Builds an instance from its container's status."""
    exited = status.state == cri.CONTAINER_EXITED
    # The runtime records a start afterwards, so a short process may seem to finish before it.
    finished_at = max(status.finished_at, status.started_at)
    return Instance(
        task_id=task_id,
        container=container,
        attempt=attempt,
        sandbox_id=sandbox_id,
        container_id=status.id,
        state=_STATES.get(status.state, InstanceState.BROKEN),
        address=address,
        exit_code=status.exit_code if exited else None,
        started_at=_time(status.started_at),
        finished_at=_time(finished_at) if exited else None,
        message=": ".join(part for part in (status.reason, status.message) if part),
        image_digest=digest(status.image_ref),
    )


def as_starting(instance: Instance) -> Instance:
    """Returns the instance in the CREATED state, for use while its start is in progress."""
    return Instance(
        task_id=instance.task_id,
        container=instance.container,
        attempt=instance.attempt,
        sandbox_id=instance.sandbox_id,
        container_id=instance.container_id,
        state=InstanceState.CREATED,
    )


def digest(reference: str) -> str:
    """Extracts `sha256:…` from `registry/image@sha256:…` or from an image ID."""
    return reference.rpartition("@")[2]


_STATES = {
    cri.CONTAINER_CREATED: InstanceState.CREATED,
    cri.CONTAINER_RUNNING: InstanceState.RUNNING,
    cri.CONTAINER_EXITED: InstanceState.EXITED,
}


def _address(status: cri.PodSandboxStatus) -> str:
    return status.labels.get(cri_requests.ADDRESS) or status.network.ip


def _for_container(order: StartRequest, items: Iterable[_Labeled]) -> tuple[_Labeled, ...]:
    """Filters by the container's name. A label selector cannot require that a label is absent."""
    return tuple(i for i in items if i.labels.get(cri_requests.CONTAINER, "") == order.container)


def _empty_reserve_ids(
    sandboxes: Iterable[cri.PodSandbox], containers: Iterable[cri.Container]
) -> frozenset[str]:
    reserved = frozenset(item.id for item in sandboxes if cri_requests.RESERVE in item.labels)
    return reserved - {item.pod_sandbox_id for item in containers}


def _broken(labels: Mapping[str, str], sandbox_id: str) -> Instance:
    attempt = labels.get(cri_requests.ATTEMPT, "")
    return Instance(
        task_id=labels.get(cri_requests.TASK, ""),
        container=labels.get(cri_requests.CONTAINER, ""),
        attempt=int(attempt) if attempt.isdecimal() else 0,
        sandbox_id=sandbox_id,
        state=InstanceState.BROKEN,
    )


def _time(nanoseconds: int) -> datetime | None:
    return datetime.fromtimestamp(nanoseconds / 1e9, UTC) if nanoseconds else None
