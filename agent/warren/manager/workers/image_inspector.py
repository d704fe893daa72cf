"""Inspects images for ApplyService through a worker, which has the registry mirrors, the CA
certificates and the network access.

Only a request that resolves a digest requires the result. Other requests use it if it arrives
quickly, or reuse a recent one: a dry run is followed by its apply, and the services of a project
share images. They also skip a registry that has just failed to respond, so that an air-gapped
cluster is not slowed down. A missing or forbidden image says nothing about the registry's others.
"""

import logging
from collections.abc import Callable
from datetime import datetime, timedelta
from itertools import islice

from warren.core.specs.image_metadata import ImageInspection
from warren.manager.workers.sessions import Sessions
from warren.model.errors import DeadlineExceeded, WarrenError
from warren.model.image_names import registry_of
from warren.model.images import NO_RESPONSE
from warren.model.services import RegistryAuth

logger = logging.getLogger(__name__)

REQUIRED_TIMEOUT = timedelta(seconds=8)
"""The timeout when a digest is required. It is shorter than a client's timeout for an apply."""
OPTIONAL_TIMEOUT = timedelta(seconds=3)
NODES_MAX = 20
"""The maximum number of nodes that are tried in turn to get a digest."""
FAILURE_BACKOFF = timedelta(minutes=1)
"""The time for which optional inspections skip a registry that did not respond."""
CACHE_TTL = timedelta(seconds=10)
_CacheEntry = tuple[datetime, RegistryAuth | None, ImageInspection]
"""A cached result, with its expiry time and the registry credentials that were used."""


class ImageInspector:
    """Inspects images for the leader, and caches the results briefly."""

    def __init__(self, sessions: Sessions, now: Callable[[], datetime]) -> None:
        self._sessions = sessions
        self._now = now
        self._failing: dict[str, datetime] = {}
        """The registries that have failed, with the time until which each is skipped."""
        self._cache: dict[str, _CacheEntry] = {}
        """The recent results, keyed by image."""

    async def inspect(
        self, image: str, auth: RegistryAuth | None, *, needed: bool, patient: bool = False
    ) -> ImageInspection:
        """Returns the image's metadata, or the reason why it is unavailable. Never raises.

        With `patient`, a request that does not need the result still waits as long for it.
        """
        registry, now = registry_of(image), self._now()
        self._failing = {name: until for name, until in self._failing.items() if until > now}
        self._cache = {name: each for name, each in self._cache.items() if each[0] > now}
        if registry in self._failing and not needed:
            problem = f"registry {registry} has just failed to respond"
            return ImageInspection(image=image, problem=problem, is_unanswered=True)
        if image in self._cache and not needed:
            _, cached_auth, known = self._cache[image]
            if cached_auth == auth:
                return known
        timeout = REQUIRED_TIMEOUT if needed or patient else OPTIONAL_TIMEOUT
        found = await self._query(image, auth, timeout, needed=needed)
        if found.findings is not None:
            self._cache[image] = now + CACHE_TTL, auth, found
        return found

    async def _query(
        self, image: str, auth: RegistryAuth | None, timeout: timedelta, *, needed: bool
    ) -> ImageInspection:
        found = ImageInspection(image=image, problem="no connected node can query a registry")
        for session in islice(self._sessions.image_inspectors(), NODES_MAX if needed else 1):
            try:
                findings = await session.examine_image(image, auth, timeout)
            except WarrenError as error:
                logger.info("%s could not inspect image %s: %s", session.node_name, image, error)
                is_unanswered = isinstance(error, DeadlineExceeded) or NO_RESPONSE in str(error)
                if is_unanswered:
                    self._failing[registry_of(image)] = self._now() + FAILURE_BACKOFF
                return ImageInspection(image=image, problem=str(error), is_unanswered=is_unanswered)
            if findings.digest:
                return ImageInspection(image=image, findings=findings)
            # A node that has imported the image does not query the registry, but another node
            # might.
            problem = f"{session.node_name} has an imported copy of the image, without a digest"
            found = ImageInspection(image=image, findings=findings, problem=problem)
        return found
