"""Defines the commands that change services."""

from dataclasses import dataclass
from datetime import datetime, timedelta

from warren.model.services import ServiceSpec
from warren.state.commands.versioning import since


@since(1, keeps_revision=7)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutService:
    """Creates a service (if `expected_version` is 0) or updates it. Proposed by the API."""

    spec: ServiceSpec
    expected_version: int
    now: datetime
    keeps_revision: bool = False
    """True if the template only gains the digest that the tasks already run, so they stay."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveService:
    """Marks a service as removing. Proposed by the API."""

    name: str
    expected_version: int
    now: datetime


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class StopService:
    """Marks a service as stopped. Proposed by the API."""

    name: str


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class StartService:
    """Reverses `StopService`. Proposed by the API."""

    name: str
    now: datetime


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetStopTimeout:
    """Overrides `stop_grace_period` for the live tasks of a service. Proposed by the API."""

    name: str
    timeout: timedelta


@dataclass(frozen=True, slots=True, kw_only=True)
class ForgetService:
    """Deletes a removing service and its tasks, once all have finished. Proposed by the reaper."""

    name: str


@dataclass(frozen=True, slots=True, kw_only=True)
class SetServiceVip:
    """Assigns a service its virtual IP, once. Proposed by the leader before the first task."""

    name: str
    vip: str
