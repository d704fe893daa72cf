"""Defines the task features that only some versions of the agent support.

An agent ignores template fields that it does not know, so it would run such a task incorrectly.
Each worker therefore reports its features in `NodeDescription.features`, and the scheduler places
a task only on a node that has all of `required_features`.
"""

import re
from collections.abc import Iterator
from enum import Enum

from warren.model import containers
from warren.model.services import NetworkMode, TaskTemplate


class Feature(Enum):
    """A feature of the agent. Nodes report the value, so it must never change."""

    SECRET_VARIABLES = "secrets as environment variables"
    SIDECARS = "sidecars"
    HOST_NETWORK = "host networking"
    GROUPS = "extra groups"
    DEVICE_DIRECTORIES = "device directories"
    SCOPED_PORTS = "port ranges and ports on one address"
    STATEFUL = "stateful services"
    PLACEHOLDERS = "placeholders"
    COUNTED_DEVICES = "GPUs and other counted devices"
    HOST_NAMESPACES = "host PID and IPC namespaces"
    VOLUME_FILES = "mounting one file of a volume"
    VOLUME_MOVES = "volume moves"
    PUSHED_IMAGES = "pushed images"
    IDENTITIES = "workload identities"
    PROXIES = "sidecar proxies"
    PEERING = "cluster peering"
    IMAGE_VOLUMES = "reporting image volumes"
    OPTIONAL_SIDECARS = "optional sidecars"
    NODE_PROTECTION = "node protection"
    SUBPATH_ROUTES = "routes with subpaths_only"
    ONE_OFFS = "one-off jobs"
    DNS_CREDENTIALS = "credentials for warren-dns-hook"
    PORT_FORWARDING = "port forwarding"
    EXEC_OPTIONS = "exec with --env, --workdir or --detach"
    BACKUPS = "scheduled backups"


ALL_FEATURES = tuple(sorted(each.value for each in Feature))
"""The features of this version, as its workers report them."""
_DEVICE_DIRECTORY = re.compile(r"/dev/(dri|dvb|infiniband|input|net|snd|vfio|bus/usb(/\d+)?)")
"""The usual directories. Only the node can tell whether another path is one."""


def required_features(template: TaskTemplate) -> tuple[Feature, ...]:
    """Returns the features that an agent needs to run tasks of the template."""
    found = [each for view in containers.containers_of(template) for each in _iter_features(view)]
    if template.sidecars:
        found.append(Feature.SIDECARS)
    if any(each.optional for each in template.sidecars):
        found.append(Feature.OPTIONAL_SIDECARS)
    if template.proxy is not None:
        found.append(Feature.PROXIES)
    elif template.identity is not None:
        found.append(Feature.IDENTITIES)
    return tuple(dict.fromkeys(found))


def _iter_features(template: TaskTemplate) -> Iterator[Feature]:
    if template.network_mode is NetworkMode.HOST:
        yield Feature.HOST_NETWORK
    if template.host_pid or template.host_ipc:
        yield Feature.HOST_NAMESPACES
    if any(each.file for each in template.mounts):
        yield Feature.VOLUME_FILES
    if template.security.groups:
        yield Feature.GROUPS
    if any(_DEVICE_DIRECTORY.fullmatch(each.path) for each in template.security.devices):
        yield Feature.DEVICE_DIRECTORIES
    if any(each.env for each in template.secrets):
        yield Feature.SECRET_VARIABLES
    if template.pushed:
        yield Feature.PUSHED_IMAGES
    if template.one_off is not None:
        yield Feature.ONE_OFFS
    if template.stateful:
        yield Feature.STATEFUL
    if template.placeholders:
        yield Feature.PLACEHOLDERS
    if template.resources.reservations.device_amounts:
        yield Feature.COUNTED_DEVICES
