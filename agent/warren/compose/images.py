"""Pins a project's images to digests, and applies what those images specify.

The project is converted before its images are built, so this step follows the builds. It asks the
cluster about each image, converts the project again, and copies the differences into the
declaration.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import fields
from functools import partial

from warren.client import Client, declaration_files
from warren.compose import deploy
from warren.compose.converting import ConvertedProject, image_defaults
from warren.compose.project import Project
from warren.model import containers, declarations
from warren.model.declarations import Declaration, Declared, Ownership
from warren.model.errors import FailedPrecondition, NotFound, upgrade_needed
from warren.model.image_settings import ImageSettings
from warren.model.image_tags import ImageTag, ResolvedImage
from warren.model.pushed_images import UNBUILT_DIGEST, pushed_name
from warren.model.records import replace
from warren.model.services import HealthCheck, PullPolicy, ServiceSpec
from warren.state import versions

_LOOKUPS_AT_ONCE = 4
_OLDER_MANAGERS = (
    "the cluster's managers are not all upgraded, so images are not pinned to digests, and their "
    "HEALTHCHECK and EXPOSE do not apply"
)


def is_supported(client: Client) -> bool:
    """Returns whether all managers can record tags."""
    return client.get_cluster().commands_version >= versions.SINCE[ImageTag]


def _resolve(
    client: Client,
    stack: str,
    declaration: Declaration,
    views: Iterable[ServiceSpec],
    *,
    pull: str,
    dry_run: bool,
) -> dict[str, ResolvedImage]:
    """Returns the images of these containers, by the names that the declaration has for them."""
    values = {each.spec.name: each.value for each in declaration.secrets}
    users: dict[str, list[ServiceSpec]] = {}
    for view in views:
        users.setdefault(view.image, []).append(view)

    def ask(image: str) -> ResolvedImage:
        if image.endswith(UNBUILT_DIGEST):
            image = image.partition("@")[0]  # The previous build is the best guess.
            built = client.find_pushed_image(image)
            settings = built.image.settings if built else image_defaults.PENDING
            return ResolvedImage(settings=settings, pushed=True)
        secret = max(view.registry_secret for view in users[image])
        return client.resolve_image(
            stack,
            image,
            pull=any(_is_pulled(view, pull) for view in users[image]),
            registry_secret=secret,
            secret_value=values.get(secret),
            dry_run=dry_run,
        )

    with ThreadPoolExecutor(_LOOKUPS_AT_ONCE) as pool:
        return dict(zip(users, pool.map(ask, users), strict=True))


def _is_pulled(view: ServiceSpec, pull: str) -> bool:
    if view.pull is PullPolicy.NEVER or "@" in view.image:
        return False
    return pull == "always" if pull else view.resolve or view.pull is PullPolicy.ALWAYS


def _views(
    declaration: Declaration, services: Collection[str] | None = None
) -> Iterator[ServiceSpec]:
    for each in declaration.services:
        if (services is None or each.spec.name in services) and "image" in each.fields:
            yield from containers.containers_of(each.spec)


def apply(
    client: Client,
    converted: ConvertedProject,
    declaration: Declaration,
    ownership: Ownership,
    *,
    pull: str = "",
    recreate: bool = False,
    dry_run: bool = False,
) -> tuple[ConvertedProject, Declaration]:
    """Completes a declaration whose images have been built. `converted` is from `convert_for`.

    `pull` overrides `pull_policy`. If it is `always`, a registry that gives no answer is an error.
    """
    if converted.with_images is None:
        return converted, declaration
    own = {each["name"] for each in converted.sections["services"]}
    if is_supported(client):
        views = _views(declaration, own)
        found = _resolve(client, converted.name, declaration, views, pull=pull, dry_run=dry_run)
        notes = list(_notes(found))
    else:
        found, notes = {}, [_OLDER_MANAGERS]
    if pull == "always" and (problems := list(iter_problems(found))):
        raise FailedPrecondition("\n".join(problems))
    final = converted.with_images(partial(_settings, found))
    final.raise_for_errors()
    notes += [line for line in final.warning_lines if line not in converted.warning_lines]
    old, new = _services(converted), _services(final)
    declaration = replace(
        declaration,
        services=tuple(
            _completed(each, old[each.spec.name], new[each.spec.name], found)
            if each.spec.name in own and "image" in each.fields
            else each
            for each in declaration.services
        ),
    )
    declared = (e.spec.name for e in declaration.services if "image" in e.fields)
    written = {n: old[n] for n in declared if n in own and _checks(old[n]) != _checks(new[n])}
    if written:
        declaration, lines = _defer_checks(
            client, declaration, ownership, written, recreate=recreate
        )
        notes += lines
    done = replace(
        converted, wait_timeout=final.wait_timeout, image_notes=tuple(notes), with_images=None
    )
    return done, declaration


def pull(
    client: Client,
    project: Project,
    keys: Sequence[str] = (),
    *,
    with_dependencies: bool = False,
    skip_buildable: bool = False,
    policy: str = "always",
    without_docker_socket: bool = False,
    dry_run: bool = False,
) -> dict[str, ResolvedImage]:
    """Looks up the tags of these services again, or of all, and returns the result by image."""
    if not is_supported(client):
        raise upgrade_needed("compose pull")
    chosen = list(keys or project.services)
    for key in chosen:
        if key not in project.services:
            raise NotFound(f"{project.name} has no service {key}")
        needed = project.services[key].get("depends_on") or () if with_dependencies else ()
        chosen += [each for each in needed if each not in chosen and each in project.services]
    converted = deploy.convert_for(
        client, project, without_docker_socket=without_docker_socket, awaits_images=True
    )
    converted.raise_for_errors()
    declaration = declarations.parse(converted.sections_with_defaults, declaration_files.read)
    built = {each.image for each in declaration.builds if skip_buildable or not each.spec.fallback}
    wanted = {image_defaults.image_of(project, key) for key in chosen} - built
    views = (each for each in _views(declaration) if each.image in wanted)
    return _resolve(client, converted.name, declaration, views, pull=policy, dry_run=dry_run)


def _settings(found: Mapping[str, ResolvedImage], image: str) -> ImageSettings | None:
    """Returns the settings of an image in the file. A build has added a digest to its name."""
    built = (e for name, e in found.items() if e.pushed and pushed_name(name) == pushed_name(image))
    resolved = found.get(image) or next(built, None)
    return resolved.settings if resolved else None


def iter_problems(found: Mapping[str, ResolvedImage]) -> Iterator[str]:
    """Yields a line for each image that could not be pulled."""
    yield from (f"image {name}: {each.problem}" for name, each in found.items() if each.problem)


def _notes(found: Mapping[str, ResolvedImage]) -> Iterator[str]:
    lacking = "its HEALTHCHECK and EXPOSE"
    for image, each in found.items():
        if each.problem and each.digest:
            yield f"image {image}: keeps its digest: {each.problem}"
        elif each.problem:
            yield f"image {image}: is not pinned until warren compose pull succeeds: {each.problem}"
        elif each.settings is image_defaults.PENDING:
            yield f"image {_tag(image)}: is not built yet, so this plan lacks {lacking}"
        elif each.settings is None and each.pushed:
            yield f"image {_tag(image)}: {lacking} are unknown until it is built or pushed again"
        elif each.settings is None:
            yield f"image {image}: {lacking} are unknown until all nodes are upgraded"


def _tag(image: str) -> str:
    return image.partition("@")[0]


def _services(converted: ConvertedProject) -> dict[str, ServiceSpec]:
    sections = {"services": converted.sections_with_defaults["services"]}
    parsed = declarations.parse(sections, declaration_files.read)
    return {each.spec.name: each.spec for each in parsed.services}


def _completed(
    declared: Declared[ServiceSpec],
    old: ServiceSpec,
    new: ServiceSpec,
    found: Mapping[str, ResolvedImage],
) -> Declared[ServiceSpec]:
    """Returns the service with the differences between two conversions, and with digests."""
    names = (each.name for each in fields(ServiceSpec))
    changes = {
        name: getattr(new, name) for name in names if getattr(old, name) != getattr(new, name)
    }
    built = containers.by_name(declared.spec)

    def pinned(name: str, view: ServiceSpec) -> ServiceSpec:
        image = built[name].image
        digest = found[image].digest if image in found else ""
        if digest and "@" not in image and view.pull is not PullPolicy.NEVER:
            image = f"{image}@{digest}"
        return replace(view, image=image, pushed=built[name].pushed)

    spec = containers.map_containers(replace(declared.spec, **changes), pinned)
    return replace(declared, spec=spec)


def _checks(spec: ServiceSpec) -> dict[str, HealthCheck | None]:
    return {name: view.health for name, view in containers.by_name(spec).items()}


def _with_checks_of(declaration: Declaration, specs: Mapping[str, ServiceSpec]) -> Declaration:
    """Returns the declaration in which the services have the health checks of these specs."""

    def changed(spec: ServiceSpec) -> ServiceSpec:
        checks = _checks(specs.get(spec.name, spec))
        return containers.map_containers(spec, lambda name, e: replace(e, health=checks[name]))

    services = (replace(each, spec=changed(each.spec)) for each in declaration.services)
    return replace(declaration, services=tuple(services))


def _defer_checks(
    client: Client,
    declaration: Declaration,
    ownership: Ownership,
    written: Mapping[str, ServiceSpec],
    *,
    recreate: bool,
) -> tuple[Declaration, list[str]]:
    """Leaves out an image's check if it would be the only reason to replace running tasks.

    Otherwise, the first deployment after an upgrade of Warren would restart such services.
    `written` has the services whose images add to their checks, as the file alone defines them.
    """
    deployed = {e.service.spec.name: e.service for e in client.list_services(summary=True)}
    lacking = {
        name: spec
        for name, spec in written.items()
        if name in deployed and _checks(deployed[name].spec) == _checks(spec)
    }
    staying = {}
    if lacking and not recreate:
        trial = _with_checks_of(declaration, lacking)
        planned = client.apply_declaration(trial, ownership, dry_run=True, foresee=True)
        revisions = {each.after.name: each.revision for each in planned.services}
        staying = {n: spec for n, spec in lacking.items() if revisions[n] == deployed[n].revision}
    notes = [
        f"{name}: its image's HEALTHCHECK applies from the next change, or with --force-recreate"
        if name in staying
        else f"{name}: uses its image's HEALTHCHECK; to turn it off, set healthcheck.disable"
        for name in written
        if name in lacking or name not in deployed
    ]
    return _with_checks_of(declaration, staying), notes
