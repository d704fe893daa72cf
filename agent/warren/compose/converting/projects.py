"""Converts a Compose project to manifests for `warren apply`, with diagnostics.

`convert` performs no I/O except through `read_path`, which reads local files. The caller must show
the diagnostics, and must not apply anything if there are errors.
"""

from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import field, fields, replace
from datetime import timedelta

from warren.compose.converting import (
    affinity,
    docker_socket,
    files,
    folders,
    healthchecks,
    image_defaults,
    inherited_volumes,
    jobs,
    modes,
    names,
    namespaces,
    networks,
    references,
    sections,
    services,
    sidecars,
    snapshots,
    start_order,
    volumes,
)
from warren.compose.converting.diagnostics import Diagnostic, Diagnostics, format_notes
from warren.compose.converting.keys import Support
from warren.compose.converting.proxies import edge_ports
from warren.compose.converting.proxies import projects as proxies
from warren.compose.converting.proxies.ingress import Ingress
from warren.compose.converting.scopes import ComposeService, Manifest, ProjectScope, merged
from warren.compose.converting.waves import Conditions, waves
from warren.compose.project import ImageLookup, Note, Project
from warren.model.declarations import Ownership, Sections
from warren.model.dependencies import DependencyCondition
from warren.model.errors import InvalidInput
from warren.model.provenance import ObjectKey
from warren.model.records import dataclass
from warren.model.services import ServiceSpec

_NEVER_RESET = ("name", "image", "registry_auth", "job", "keep_image_volumes")
"""Fields that are not reset when the file omits them. `job` is reset for jobs only."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Selection:
    """The effects of the options of `up`, from `compose/selections.py`. It has cluster names."""

    is_partial: bool = False
    """True if the sections lack some objects of the project, so that others may not change."""
    prunes: bool = True
    spared: tuple[ObjectKey, ...] = ()
    """The project's objects that pruning leaves, although the sections lack them."""
    kept: frozenset[str] = frozenset()
    """The services that keep the fields that their manifests omit."""
    recreated: frozenset[str] = frozenset()
    """The services whose tasks are replaced even without a change."""
    allow_from: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The new `allow_from` of the services that must admit a selected one."""
    stop_timeout: timedelta | None = None

    def limited(self, ownership: Ownership) -> Ownership:
        """Returns the options of a declaration that prunes no more than this selection may."""
        volumes = ownership.prune_volumes and self.prunes
        return replace(ownership, prune=self.prunes, prune_volumes=volumes, spare=self.spared)


@dataclass(frozen=True, slots=True, kw_only=True)
class ConvertedProject:
    """The result of converting a project."""

    name: str
    """The name of the stack, which is also the owner of its objects."""
    sections: Sections
    """The manifests, in the form that `declarations.parse` accepts, with only the fields that are
    set.
    """
    notes: tuple[Note, ...] = ()
    """The notes from loading the files, followed by the diagnostics from converting them."""
    dependencies: Mapping[str, Conditions] = field(default_factory=dict)
    """The dependencies of each service that has any, using cluster names."""
    fills: Mapping[str, str] = field(default_factory=dict)
    """The local folders from which new volumes are populated, keyed by volume name."""
    superseded: tuple[str, ...] = ()
    """The snapshots of local folders that neither this revision nor the previous one mounts."""
    wait_timeout: timedelta = healthchecks.WAIT_TIMEOUT
    """A timeout that is long enough for the service with the slowest health check."""
    selection: Selection = field(default_factory=Selection)
    with_images: "Callable[[ImageLookup], ConvertedProject] | None" = field(
        default=None, compare=False, repr=False
    )
    """Converts the project again. If it is set, the conversion is not final without it."""
    image_notes: tuple[str, ...] = ()
    """The lines that `images.apply` has added."""

    @property
    def refusals(self) -> tuple[Diagnostic, ...]:
        """Returns the diagnostics that prevent the project from being applied."""
        diagnostics = (each for each in self.notes if isinstance(each, Diagnostic))
        return tuple(each for each in diagnostics if each.support is Support.REJECTED)

    def raise_for_errors(self) -> None:
        """Raises InvalidInput with all errors, one per line, or if there is no service to run."""
        if self.refusals:
            raise InvalidInput("\n".join(format_notes(self.refusals)))
        if not self.sections["services"]:
            raise InvalidInput("all services have a profile: select one", path=self.name)

    @property
    def warnings(self) -> tuple[Note, ...]:
        """Returns the notes that are not errors."""
        refused = set(self.refusals)
        return tuple(note for note in self.notes if note not in refused)

    @property
    def warning_lines(self) -> tuple[str, ...]:
        """Returns the warnings as lines of text."""
        return (*format_notes(self.warnings), *self.image_notes)

    @property
    def sections_with_defaults(self) -> Sections:
        """Returns the sections with null for each omitted field of a service, or of an object in
        the top-level `x-warren`, which resets it.
        """
        kept = self.selection.kept
        reset = [e if e["name"] in kept else _with_defaults(e) for e in self.sections["services"]]
        found = {**self.sections, "services": reset}
        for section in found.keys() & sections.KINDS:
            found[section] = [sections.with_defaults(section, each) for each in found[section]]
        return found


def _with_defaults(service: Manifest) -> Manifest:
    """Sets omitted fields to null. `replicas` is rejected for other modes, even if it is null."""
    empty = {
        each.name.rstrip("_"): None for each in fields(ServiceSpec) if each.name not in _NEVER_RESET
    }
    if not modes.has_replicas(service):
        del empty["replicas"]
    return empty | ({"job": None} if modes.is_job(service) else {}) | service


def convert(
    project: Project,
    read_path: files.PathReader = files.read_path,
    deployed: folders.DeployedState | None = None,
    *,
    from_swarm: bool = False,
    ingress: Ingress | None = None,
    without_docker_socket: bool = False,
    keeps_image_volumes: bool = False,
) -> ConvertedProject:
    """Converts a project, collecting all errors instead of stopping at the first.

    With `deployed`, each folder keeps the volume that it already has in the cluster.
    `keeps_image_volumes` is off for Swarm's stacks, and for managers that lack the key.
    """
    diagnostics = Diagnostics(project.locations)
    ingress = ingress or Ingress()
    deployed = deployed or folders.DeployedState()
    project = namespaces.with_direct_owners(jobs.convert(project, diagnostics))
    project = inherited_volumes.expand(project, diagnostics)
    proxied = proxies.convert(project, read_path, ingress, diagnostics)
    project = docker_socket.convert(
        proxied.project, diagnostics, has_consent=without_docker_socket, from_swarm=from_swarm
    )
    depends = {key: _conditions(project, key) for key in project.services}
    awaited = {
        name
        for conditions in depends.values()
        for name, condition in conditions.items()
        if condition is DependencyCondition.SERVICE_COMPLETED_SUCCESSFULLY
    }
    scope = ProjectScope(
        project=project,
        read_path=read_path,
        diagnostics=diagnostics,
        folders=folders.resolve(project, deployed),
        awaited=frozenset(awaited),
        from_swarm=from_swarm,
    )
    scope.configs.update((each["name"], each) for each in references.configs(scope))
    scope.secrets.update((each["name"], each) for each in references.secrets(scope))
    aliases = networks.aliases(project, diagnostics)
    networks.report_networks(project, diagnostics)
    sources = list(_compose_services(scope))
    converted = {each.key: services.convert_service(each, aliases[each.key]) for each in sources}
    stored = list(volumes.declared(scope, list(converted.values())))
    converted, depends = sidecars.fold(scope, converted, depends)
    sources = [each for each in sources if each.key in converted]
    # This follows `fold`, so that a new image never changes which container is a sidecar.
    converted = {e.key: healthchecks.with_image_check(converted[e.key], e) for e in sources}
    result = networks.with_allow_from(project, converted.items())
    result = [
        edge_ports.convert(one, each, ingress, is_proxied=each.network_owner in proxied.routed)
        for each, one in zip(sources, result, strict=True)
    ]
    job_keys = {each.key for each, one in zip(sources, result, strict=True) if modes.is_job(one)}
    _report_dependencies(project, depends, job_keys, diagnostics)
    cluster_names = {each.key: each.name for each in sources}
    dependencies = {
        cluster_names[key]: {
            cluster_names[name]: condition for name, condition in conditions.items()
        }
        for key, conditions in depends.items()
        if conditions
    }
    result = _with_volume_affinity(
        volumes.with_stop_first(result, stored), stored, dependencies, diagnostics
    )
    if not from_swarm:  # Swarm ignores depends_on.
        result = start_order.with_depends_on(result, dependencies)
    if keeps_image_volumes:
        result = list(map(volumes.with_image_volumes, result))
    superseded = snapshots.superseded(stored, deployed)
    for name in superseded:
        diagnostics.converted("volumes", f"{name} is an outdated copy, and is removed")
    return ConvertedProject(
        name=names.stack(project),
        sections={
            "services": result,
            "volumes": stored,
            "configs": list(scope.configs.values()),
            "secrets": list(scope.secrets.values()),
            **sections.declared(project, diagnostics),
        },
        notes=jobs.with_written_paths(project, (*project.notes, *diagnostics)),
        dependencies=dependencies,
        fills=scope.fills,
        superseded=superseded,
        wait_timeout=max((healthchecks.WAIT_TIMEOUT, *scope.wait_timeouts)),
    )


def _compose_services(scope: ProjectScope) -> Iterator[ComposeService]:
    taken: dict[str, str] = {}
    for key, compose in scope.project.services.items():
        name = names.project_scoped(scope.project, key)
        if name in taken:
            text = f"would be named {name}, like {taken[name]}: rename one of them"
            scope.diagnostics.rejected(f"services.{key}", text)
        taken[name] = key
        yield ComposeService(key=key, name=name, compose=compose, scope=scope)


def _conditions(project: Project, key: str) -> Conditions:
    """Returns the service's dependencies on other services in the project."""
    service = project.services[key]
    links = (str(link).partition(":")[0] for link in service.get("links") or ())
    found = dict.fromkeys(links, DependencyCondition.SERVICE_STARTED)
    for name, dependency in (service.get("depends_on") or {}).items():
        found[name] = DependencyCondition(
            (dependency or {}).get("condition") or DependencyCondition.SERVICE_STARTED.value
        )
    return {name: found[name] for name in found if name in project.services}


def _with_volume_affinity(
    result: Sequence[Manifest],
    stored: Iterable[Manifest],
    dependencies: Mapping[str, Conditions],
    diagnostics: Diagnostics,
) -> list[Manifest]:
    """Adds `placement.with` where a service's volumes could otherwise end up on different nodes."""
    try:
        order = [name for wave in waves([m["name"] for m in result], dependencies) for name in wave]
    except InvalidInput as error:
        diagnostics.rejected("services", str(error))
        return list(result)
    local = [volume["name"] for volume in stored if "driver" not in volume]
    ending = [
        m["name"] for m in result if m.get("restart") == {"condition": "none"} or modes.is_job(m)
    ]
    found = affinity.required_affinities(order, affinity.mounted_by(result, local), ending)
    return [
        merged(m, {"placement": {"with": [found[m["name"]]]}} if m["name"] in found else {})
        for m in result
    ]


def _report_dependencies(
    project: Project,
    depends: Mapping[str, Conditions],
    job_keys: Container[str],
    diagnostics: Diagnostics,
) -> None:
    """Adds a diagnostic for each condition that is met sooner than in Docker."""
    for key, conditions in depends.items():
        for name, condition in conditions.items():
            path = f"services.{key}.depends_on.{name}"
            has_check = image_defaults.may_have_check(project, name)
            if (
                name in job_keys
                and condition is not DependencyCondition.SERVICE_COMPLETED_SUCCESSFULLY
            ):
                completed = DependencyCondition.SERVICE_COMPLETED_SUCCESSFULLY.value
                text = f"{name} is a job, which `up` runs only for {completed}"
                diagnostics.converted(path, text)
            elif condition is DependencyCondition.SERVICE_HEALTHY and not has_check:
                text = (
                    f"{name} has no healthcheck in this file, so it counts as healthy once it is "
                    "running"
                )
                diagnostics.converted(path, text)
