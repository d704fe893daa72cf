"""Defines sidecars: the containers that a task has in addition to the service's own.

A sidecar with `once` is an init container. The other keys have the same meaning as in a service.
`model/containers.py` presents each container of a task as a template of its own.
"""

from collections.abc import Mapping
from dataclasses import field
from datetime import timedelta
from typing import Annotated

from warren.model.checks import HealthCheck
from warren.model.constraints import (
    ABSOLUTE_PATH,
    DNS_LABEL,
    ONE_LINE,
    VARIABLE,
    Account,
    ImageName,
    OrNothing,
    Pattern,
    Signal,
)
from warren.model.field_docs import FieldDoc
from warren.model.records import dataclass
from warren.model.resources import Resources
from warren.model.secrets import ConfigReference, SecretReference
from warren.model.security import Security
from warren.model.volumes import MountSpec

ARCHITECTURE = Pattern(r"[a-z0-9_]+", "an image architecture, such as amd64")
SIDECARS_MAX = 32
RESERVED_NAMES = ("proxy",)
"""The names of the sidecars that Warren may add to a task."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Sidecar:
    """A container that starts before the service's own, and shares the task's network."""

    name: Annotated[str, DNS_LABEL, FieldDoc("name of the container, unique within the service")]
    image: Annotated[str, ImageName(), FieldDoc("container image")]
    once: Annotated[
        bool,
        FieldDoc("run as an init container, which must exit with 0 before the next one starts"),
    ] = False
    timeout: Annotated[
        timedelta,
        FieldDoc("time after which an init container is stopped as failed; 0s means no limit"),
    ] = timedelta()
    command: Annotated[tuple[str, ...], FieldDoc("replacement for the image's entrypoint")] = ()
    args: Annotated[tuple[str, ...], FieldDoc("replacement for the image's command")] = ()
    env: Annotated[Mapping[Annotated[str, VARIABLE], str], FieldDoc("environment variables")] = (
        field(default_factory=dict)
    )
    user: Annotated[str, ONE_LINE, Account(), FieldDoc("user, or user:group, to run as")] = ""
    working_dir: Annotated[str, ONE_LINE, ABSOLUTE_PATH, FieldDoc("working directory")] = ""
    resources: Annotated[Resources, FieldDoc("limits and reservations, as in a service")] = (
        Resources()
    )
    health: Annotated[
        HealthCheck | None,
        FieldDoc("health check, as in a service; the next container starts when it passes"),
    ] = None
    secrets: Annotated[tuple[SecretReference, ...], FieldDoc("secrets, as in a service")] = ()
    configs: Annotated[tuple[ConfigReference, ...], FieldDoc("configs, as in a service")] = ()
    mounts: Annotated[
        tuple[MountSpec, ...],
        FieldDoc("mounts, as in a service; containers share each tmpfs that has the same source"),
    ] = ()
    security: Annotated[Security, FieldDoc("security settings, as in a service")] = Security()
    stop_signal: Annotated[str, Signal(), FieldDoc("stop signal, instead of the image's")] = ""
    registry_secret: Annotated[
        str,
        OrNothing(DNS_LABEL),
        FieldDoc(
            "secret for pulling the image; defaults to the service's if the registry is the same"
        ),
    ] = ""
    architectures: Annotated[
        tuple[Annotated[str, ARCHITECTURE], ...],
        FieldDoc("CPU architectures of the image; by default read from the registry"),
    ] = ()
    pushed: Annotated[bool, FieldDoc("require a pushed image, as in a service")] = False
    optional: Annotated[
        bool, FieldDoc("let the task start and stay ready while this sidecar fails", since="0.4.0")
    ] = False
