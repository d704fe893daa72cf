"""Applies an image's registry metadata to a service's spec.

The API calls this for every apply of a service. It calls `needs_inspection` before the decision,
because a registry request takes time, and the other functions during it. An unchanged image keeps
its stored metadata, so repeating an apply is never a change. The exception is `resolve`, because
the tag may now point to another digest.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from warren.core.specs import sidecar_specs
from warren.core.volumes import image_volumes
from warren.model import containers
from warren.model.errors import FailedPrecondition
from warren.model.image_volumes import normalized
from warren.model.images import ImageFindings
from warren.model.records import replace_if_changed
from warren.model.services import PullPolicy, ServiceSpec

_ROOT = ("", "0", "root")


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageInspection:
    """The result of inspecting an image in its registry."""

    image: str = ""
    findings: ImageFindings | None = None
    problem: str = "no registry was queried"
    """The reason why there is no metadata."""
    is_unanswered: bool = False
    """True if the registry did not respond in time."""


NOT_INSPECTED = ImageInspection()


def must_resolve(spec: ServiceSpec) -> bool:
    """Returns whether the tag must be resolved because `resolve` is on and no digest was given."""
    return spec.resolve and "@" not in spec.image and not spec.pushed


def needs_inspection(before: ServiceSpec | None, spec: ServiceSpec) -> bool:
    """Returns whether this change requires a registry request."""
    if must_resolve(spec):
        return True
    return spec.pull is not PullPolicy.NEVER and affects_warnings(before, spec)


def affects_warnings(before: ServiceSpec | None, spec: ServiceSpec) -> bool:
    """Returns whether the change touches a field that the image's metadata is compared with."""
    return before is None or _warning_inputs(spec) != _warning_inputs(before)


def _warning_inputs(spec: ServiceSpec) -> tuple[object, ...]:
    """Returns the fields of the spec that the warnings depend on."""
    # The mounts of `keep_image_volumes` are added after the inspection.
    mounts = [
        e for e in spec.mounts if not (spec.keep_image_volumes and e.per_slot and e.from_image)
    ]
    is_root = spec.security.hardened and not spec.user
    return spec.image, spec.pushed, mounts, spec.keep_image_volumes, spec.disposable_paths, is_root


def resolve(
    spec: ServiceSpec, before: ServiceSpec | None, given: Collection[str], found: ImageInspection
) -> ServiceSpec:
    """Returns the spec with the image's digest, if `resolve` is on, and its architectures.

    Architectures that the user specified are kept. Raises FailedPrecondition if the digest is
    unknown.
    """
    findings = found.findings if found.image == spec.image else None
    if must_resolve(spec):
        if findings is None or not findings.digest:
            message = f"{spec.name}.image: {spec.image} cannot be resolved: {found.problem}"
            raise FailedPrecondition(message)
        spec = replace(spec, image=f"{spec.image}@{findings.digest}")
    if "architectures" in given and spec.architectures:
        return spec
    if before is not None and before.image == spec.image:
        return replace_if_changed(spec, architectures=before.architectures)
    return replace_if_changed(spec, architectures=findings.architectures if findings else ())


def resolve_all(
    spec: ServiceSpec,
    before: ServiceSpec | None,
    given: Collection[str],
    found: Mapping[str, ImageInspection],
) -> ServiceSpec:
    """Returns the spec with `resolve` applied to each container. `found` is keyed by its name."""
    stored = containers.by_name(before) if before is not None else {}
    in_sidecars = ("architectures",) if "sidecars" in given else ()

    def resolved(name: str, view: ServiceSpec) -> ServiceSpec:
        inspection = found.get(name, NOT_INSPECTED)
        if name == containers.MAIN:
            return resolve(view, stored.get(name), given, inspection)
        labeled = replace(view, name=containers.path_of(spec, name))
        return resolve(labeled, stored.get(name), in_sidecars, inspection)

    return containers.map_containers(spec, resolved)


def all_warnings(spec: ServiceSpec, found: Mapping[str, ImageInspection]) -> tuple[str, ...]:
    """Returns the warnings for each container. `found` is keyed by its name."""
    views = zip(containers.by_name(spec), sidecar_specs.labeled(spec), strict=True)
    return tuple(
        line for name, view in views for line in warnings(view, found.get(name, NOT_INSPECTED))
    )


def warnings(spec: ServiceSpec, found: ImageInspection) -> tuple[str, ...]:
    """Returns warnings about a hardened service that runs as root, and about unmounted image
    volumes.
    """
    if found.is_unanswered:
        return (
            f"{spec.name}: the volumes and architectures of image {found.image} were not checked, "
            "because its registry did not respond in time",
        )
    if found.findings is None or not f"{spec.image}@".startswith(f"{found.image}@"):
        return ()
    image = found.image.partition("@")[0] if spec.pushed else found.image
    findings = found.findings
    return (
        *_root_warnings(spec, image, findings.user),
        *_volume_warnings(spec, image, findings.volumes),
    )


def _root_warnings(spec: ServiceSpec, image: str, user: str) -> Iterator[str]:
    if spec.security.hardened and not spec.user and user.partition(":")[0] in _ROOT:
        yield (
            f"{spec.name}: is hardened but runs as root, because image {image} specifies no other "
            'user: set user, for example to "1000", or to "0" if root is intended'
        )


def _volume_warnings(spec: ServiceSpec, image: str, volumes: Sequence[str]) -> Iterator[str]:
    for path in map(normalized, volumes):
        if image_volumes.is_needed(spec, spec, path):
            yield (
                f"{spec.name}: image {image} declares a volume at {path}, but the service has no "
                "mount there: data written there is lost when a task restarts"
            )
