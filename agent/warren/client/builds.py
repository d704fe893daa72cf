"""Turns the `build` keys of a declaration into images in the cluster, and pins their digests.

An image is built only if the cluster has none with the same source hash. Before anything is built,
the cluster checks the whole declaration in a dry run, and before anything is pushed, all images
are built. A mistake or a failed build therefore changes nothing in the cluster.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar, cast

from warren.images import building, contents, contexts, tools
from warren.images.sources import scratch_directory
from warren.model import builds, containers, image_names
from warren.model.architectures import normalized
from warren.model.builds import DeclaredBuild
from warren.model.declarations import Declaration, Declared, Ownership
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound, Unsupported
from warren.model.nodes import NodeRole
from warren.model.pushed_images import UNBUILT_DIGEST, PushedImageView, pushed_name
from warren.model.services import ServiceSpec
from warren.model.units import format_bytes_short

if TYPE_CHECKING:
    from warren.client import Client

T = TypeVar("T")

_UNBUILT_TEXT = "(to be built)"
_ALSO_RUNS = {"amd64": "386", "arm64": "arm"}


@dataclass(frozen=True, slots=True, kw_only=True)
class BuildOptions:
    """The user's choices for one run. Each of the three flags builds unchanged sources too."""

    builder: str = ""
    force: bool = False
    pull: bool = False
    no_cache: bool = False
    dry_run: bool = False
    only: tuple[str, ...] = ()
    """The names of the images to build, or empty for all."""
    on_step: Callable[[str], None] = lambda _text: None
    """Takes a description of the current step, or a line of the builder's output."""
    on_bytes: Callable[[str, int], None] = lambda _action, _size: None

    @property
    def is_forced(self) -> bool:
        return self.force or self.pull or self.no_cache


@dataclass(frozen=True, slots=True, kw_only=True)
class BuildResult:
    """What happened to one image, or what a dry run predicts."""

    image: str
    source_hash: str
    platforms: tuple[str, ...]
    digest: str = ""
    """Empty in a dry run if the image would be built."""
    built: bool = False
    changed: bool = False
    sent_bytes: int = 0
    warnings: tuple[str, ...] = ()

    def to_dict(self) -> dict[str, Any]:
        keys = ("image", "digest", "source_hash", "built", "changed", "sent_bytes")
        return {key: getattr(self, key) for key in keys} | {"platforms": list(self.platforms)}

    def __str__(self) -> str:
        platforms = ", ".join(self.platforms)
        if not self.digest:
            return (
                f"image {self.image}: would be built for {platforms} and pushed; nothing was "
                "built, so the plan assumes that the image differs"
            )
        if self.built:
            return (
                f"image {self.image}: built for {platforms}, "
                f"{format_bytes_short(self.sent_bytes)} sent"
            )
        return f"image {self.image}: " + (
            "built earlier from these sources" if self.changed else "sources unchanged"
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class _Image:
    """An image that the declaration builds."""

    name: str
    sources: contexts.Sources
    platforms: tuple[str, ...]
    follows_nodes: bool
    """True if the platforms are those of the nodes. A node that leaves then causes no build."""
    bases: tuple["_Image", ...] = ()
    """The images of the same declaration that this one is built from."""
    source_hash: str = ""

    def current_hash(self) -> str:
        bases = tuple(each.source_hash for each in self.bases)
        return self.sources.hash(bases, () if self.follows_nodes else self.platforms)


def prepare(
    client: "Client", declaration: Declaration, ownership: Ownership | None, options: BuildOptions
) -> tuple[Declaration, tuple[BuildResult, ...]]:
    """Builds and pushes what is missing. Returns the declaration to apply, and a result per image.

    Without `ownership`, the caller will not apply the declaration, so it is not checked.
    """
    wanted = [
        each
        for each in declaration.builds
        if _is_built(client, each, declaration, ownership, options)
    ]
    declaration = replace(declaration, builds=())
    if not wanted:
        return declaration, ()
    stored = client.list_pushed_images()
    with scratch_directory() as scratch:
        images = _with_hashes(_locate(client, wanted, declaration, scratch))
        only = set(map(pushed_name, options.only))
        images = [each for each in images if not only or each.name in only]
        results = {
            each.name: _predict(each, () if options.is_forced else stored) for each in images
        }
        predicted = _pinned(declaration, results)
        if options.dry_run or not any(each.changed for each in results.values()):
            return predicted, tuple(results.values())
        if ownership is not None:
            client.apply_declaration(predicted, ownership, dry_run=True)
        missing = [each for each in images if results[each.name].built]
        built = _build_all(missing, options, scratch) if missing else {}
        for image in images:
            result = results[image.name]
            if result.built:
                results[image.name] = _push(client, image, built[image.name], result, options)
            elif result.changed:
                client.tag_pushed_image(result.digest, image.name)
    return _pinned(declaration, results), tuple(results.values())


def reuse(client: "Client", declaration: Declaration, ownership: Ownership) -> Declaration:
    """Returns the declaration with the images that were built last, without reading the sources."""
    results = {}
    for build in declaration.builds:
        if not _is_built(client, build, declaration, ownership, BuildOptions()):
            continue
        name = pushed_name(build.image)
        if (found := client.find_pushed_image(name)) is None:
            raise FailedPrecondition(f"image {name} has not been built: run warren compose build")
        digest = found.image.digest
        results[name] = BuildResult(image=name, source_hash="", platforms=(), digest=digest)
    return _pinned(replace(declaration, builds=()), results)


def readable(result: T) -> T:
    """Returns the result of a dry run with words in place of the digest of an unbuilt image."""
    planned: Any = result
    if hasattr(planned, "services"):
        return cast(T, replace(planned, services=tuple(map(readable, planned.services))))

    def worded(text: str) -> str:
        return text.replace(f"@{UNBUILT_DIGEST}", f" {_UNBUILT_TEXT}")

    planned = replace(
        planned,
        after=containers.map_containers(
            planned.after, lambda _, view: replace(view, image=worded(view.image))
        ),
        changes=tuple(replace(each, after=worded(each.after)) for each in planned.changes),
        plan=tuple(map(worded, planned.plan)),
    )
    return cast(T, planned)


# ------------------------------------------------------------------ deciding


def _is_built(
    client: "Client",
    build: DeclaredBuild,
    declaration: Declaration,
    ownership: Ownership | None,
    options: BuildOptions,
) -> bool:
    """Returns False if the image comes from its registry, as Compose's `image` with `build` can.

    Once a service has one kind of image, it keeps that kind. Otherwise, an outage of the registry
    would start a rollout.
    """
    spec = build.spec
    if not spec.fallback:
        return True
    if builds.is_local(spec.context) and not contexts.local_path(spec.context).is_dir():
        return False
    if options.is_forced or ownership is None:
        return True
    try:
        if client.find_pushed_image(build.image):
            return True
        deployed = containers.all_images(client.get_service(build.service).service.spec)
    except Unsupported:  # The managers cannot store images yet.
        return False
    except NotFound:
        deployed = ()
    if build.image in (each.partition("@")[0] for each in deployed):
        return False
    return not _is_in_registry(client, build, declaration, ownership)


def _is_in_registry(
    client: "Client", build: DeclaredBuild, declaration: Declaration, ownership: Ownership
) -> bool:
    """Asks the cluster, which has the credentials, to resolve the image in a dry run."""
    secret = _container(declaration, build).registry_secret
    probe = Declared(
        spec=ServiceSpec(
            name=build.service, image=build.image, resolve=True, registry_secret=secret
        ),
        fields=("name", "image", "resolve", "sidecars", *(("registry_secret",) if secret else ())),
    )
    try:
        client.apply_declaration(
            Declaration(services=(probe,), secrets=declaration.secrets),
            Ownership(owner=ownership.owner, take_over=ownership.take_over),
            dry_run=True,
        )
    except FailedPrecondition as error:
        if "cannot be resolved" not in error.message:
            raise
        return False
    return True


def _locate(
    client: "Client", wanted: Iterable[DeclaredBuild], declaration: Declaration, scratch: Path
) -> dict[str, _Image]:
    nodes = (view.node for view in client.list_nodes() if NodeRole.WORKER in view.node.spec.roles)
    reported = {node.description.architecture for node in nodes} - {""}
    cluster = set(map(normalized, reported))
    found: dict[str, _Image] = {}
    for build in wanted:
        name = pushed_name(build.image)
        architectures = _container(declaration, build).architectures
        chosen = build.spec.platforms or tuple(f"linux/{each}" for each in architectures)
        sources = contexts.locate(build.spec, build.path, scratch)
        platforms = _platforms(chosen, cluster, build.path)
        if same := found.get(name):
            if same.sources.spec != sources.spec and same.sources.hash() != sources.hash():
                raise InvalidInput(
                    f"builds {name} differently than {same.sources.path}: give each image its own "
                    "name",
                    path=build.path,
                )
            platforms, sources = platforms | set(same.platforms), same.sources
        follows_nodes = not chosen and (same is None or same.follows_nodes)
        found[name] = _Image(
            name=name,
            sources=sources,
            platforms=tuple(sorted(platforms)),
            follows_nodes=follows_nodes,
        )
    return found


def _platforms(chosen: Iterable[str], cluster: set[str], path: str) -> set[str]:
    platforms = set(chosen) or {f"linux/{each}" for each in cluster}
    if not platforms:
        raise InvalidInput(
            "is required, because no node has reported its architecture", path=f"{path}.platforms"
        )
    runnable = cluster | {_ALSO_RUNS.get(each) for each in cluster}
    if cluster and runnable.isdisjoint(_architectures_of(platforms)):
        raise InvalidInput(
            f"no node can run {', '.join(sorted(platforms))}: the nodes are "
            f"{', '.join(sorted(cluster))}",
            path=path,
        )
    return platforms


def _with_hashes(images: Mapping[str, _Image]) -> list[_Image]:
    """Returns the images with their bases and hashes. A base comes before its users."""
    done: dict[str, _Image] = {}

    def visit(image: _Image, users: tuple[str, ...]) -> _Image:
        if image.name in users:
            raise InvalidInput(
                f"the images {' and '.join(users)} are built from each other",
                path=image.sources.path,
            )
        if image.name not in done:
            used = {
                pushed_name(each) for each in image.sources.used_images if image_names.is_name(each)
            }
            names = sorted(used & images.keys() - {image.name})
            image = replace(
                image, bases=tuple(visit(images[each], (*users, image.name)) for each in names)
            )
            done[image.name] = replace(image, source_hash=image.current_hash())
        return done[image.name]

    for image in images.values():
        visit(image, ())
    return list(done.values())


def _predict(image: _Image, stored: Iterable[PushedImageView]) -> BuildResult:
    result = BuildResult(image=image.name, source_hash=image.source_hash, platforms=image.platforms)
    usable = [
        view.image
        for view in stored
        if view.nodes
        and not view.image.removing
        and image.source_hash in view.image.source_hashes
        and set(_architectures_of(image.platforms)) <= set(view.image.architectures)
    ]
    if not usable:
        return replace(result, built=True, changed=True)
    found = max(usable, key=lambda each: (image.name in each.names, each.pushed_at))
    return replace(result, digest=found.digest, changed=image.name not in found.names)


def _pinned(declaration: Declaration, results: Mapping[str, BuildResult]) -> Declaration:
    """Adds the digest wherever a built image is used, also in services that have no `build`."""

    def result_for(image: str) -> BuildResult | None:
        return results.get(pushed_name(image)) if image and "@" not in image else None

    def pin(_name: str, view: ServiceSpec) -> ServiceSpec:
        if (result := result_for(view.image)) is None:
            return view
        if result.digest:
            return replace(view, image=f"{result.image}@{result.digest}")
        # The cluster would read the architectures from the image.
        architectures = view.architectures or _architectures_of(result.platforms)
        return replace(view, image=f"{result.image}@{UNBUILT_DIGEST}", architectures=architectures)

    services = []
    for each in declaration.services:
        spec = containers.map_containers(each.spec, pin)
        added = ("architectures",) if spec.architectures != each.spec.architectures else ()
        services.append(replace(each, spec=spec, fields=tuple(dict.fromkeys(each.fields + added))))
    return replace(declaration, services=tuple(services))


def _container(declaration: Declaration, build: DeclaredBuild) -> ServiceSpec:
    spec = next(each.spec for each in declaration.services if each.spec.name == build.service)
    return containers.by_name(spec)[build.sidecar or containers.MAIN]


def _architectures_of(platforms: Iterable[str]) -> tuple[str, ...]:
    return tuple(sorted({each.split("/")[1] for each in platforms}))


# ------------------------------------------------------------------ building and pushing


def _build_all(
    images: Sequence[_Image], options: BuildOptions, scratch: Path
) -> dict[str, contents.LocalImage]:
    tool = next(tools.usable_tools(options.builder))
    by_sources: dict[tuple[str, str], contents.LocalImage] = {}
    tagged: set[tuple[str, str]] = set()

    def build(image: _Image, platform: str) -> None:
        if (image.name, platform) in tagged:
            return
        for base in image.bases:
            build(base, platform)
        spec = image.sources.spec
        job = building.BuildJob(
            name=image.name,
            sources=image.sources,
            platform=platform,
            pull=(options.pull or spec.pull) and not image.bases,  # No registry has the bases.
            no_cache=options.no_cache or spec.no_cache,
        )
        options.on_step(f"building {image.name} for {platform} with {tool.name}")
        by_sources[image.source_hash, platform] = building.build(
            tool, job, scratch, lambda line: options.on_step(f"{image.name}: {line}")
        )
        tagged.add((image.name, platform))

    # A name refers to one platform at a time in the builder, and other builds use it as a base.
    for platform in sorted({platform for image in images for platform in image.platforms}):
        for image in images:
            if platform in image.platforms and (image.source_hash, platform) not in by_sources:
                build(image, platform)
    return {
        image.name: contents.combine(
            [by_sources[image.source_hash, each] for each in image.platforms]
        )
        for image in images
    }


def _push(
    client: "Client",
    image: _Image,
    built: contents.LocalImage,
    result: BuildResult,
    options: BuildOptions,
) -> BuildResult:
    # If a file was edited during the build, nobody knows which version the image contains.
    source_hash = image.source_hash if image.current_hash() == image.source_hash else ""
    warning = f"image {image.name}: sources changed during the build; the next run builds again"
    action = f"pushing {image.name}"
    options.on_bytes(action, 0)
    pushed = client.push_image(
        built,
        image.name,
        source_hash=source_hash,
        progress=lambda sent, _total: options.on_bytes(action, sent),
    )
    return replace(
        result,
        digest=pushed.digest,
        changed=pushed.changed,
        sent_bytes=pushed.sent_bytes,
        warnings=(*pushed.warnings, *(() if source_hash else (warning,))),
    )
