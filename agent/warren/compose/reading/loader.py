"""Loads a `Project` from Compose files. This is the package's only entry point.

The steps run in Compose's order: variables, file discovery, the project name, merging, profiles,
and finally everything that needs the complete project.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from warren.compose.project import Project
from warren.compose.reading import discovery, finalize, models, sources
from warren.compose.reading.interpolation import InterpolationError, interpolate
from warren.compose.reading.sources import LoadContext
from warren.model.errors import InvalidInput

_NAME = "COMPOSE_PROJECT_NAME"


def load(
    files: Sequence[str | Path] = (),
    *,
    directory: str | Path = ".",
    project_directory: str | Path = "",
    project_name: str = "",
    profiles: Sequence[str] = (),
    services: Sequence[str] = (),
    environment: Mapping[str, str] | None = None,
    env_files: Sequence[str | Path] = (),
) -> Project:
    """Loads a project from `files`, or from those that Compose finds in `directory` or above.

    `-` means stdin. File names are relative to `directory`. Paths inside the files are relative to
    the project directory, which defaults to that of the first file. A config or secret with
    `environment` gets that variable's value as `content`. The profiles of `services` are enabled.

    Raises InvalidInput with the file, line and key, and how to fix the problem.
    """
    start = discovery.normalized_path(directory, Path.cwd())
    own = discovery.normalized_path(project_directory, start) if project_directory else None
    if addresses := [each for each in files if discovery.is_remote(str(each))]:
        message = "is a remote URL: only local files are supported, so download it first"
        raise InvalidInput(message, path=str(addresses[0]))
    given = tuple(discovery.normalized_path(each, start) for each in files)
    variables = dict(environment or {})
    by_variable = filter(None, variables.get("COMPOSE_ENV_FILES", "").split(","))
    chosen = [discovery.normalized_path(each, start) for each in env_files or by_variable]
    first = own or _project_directory(given, start)
    variables = _with_files(variables, chosen, first, start)
    found = given or discovery.files(own or start, variables)
    home = own or _project_directory(found, start)
    if home != first:
        variables = _with_files(variables, chosen, home, start)
    load_context = LoadContext(start=start, directory=home, variables=variables)
    try:
        return _project(found, load_context, project_name, profiles, services)
    except InvalidInput as error:
        raise _with_cause(error, load_context) from None


def _project(
    files: Sequence[Path],
    load_context: LoadContext,
    project_name: str,
    profiles: Sequence[str],
    services: Sequence[str],
) -> Project:
    name = _name(project_name, files, load_context)
    load_context = replace(load_context, variables={**load_context.variables, _NAME: name})
    model = models.build_model(files, load_context)
    if not model.data["services"]:
        raise InvalidInput("has no services", path=load_context.display_path(files[0]))
    by_variable = load_context.variables.get("COMPOSE_PROFILES", "").split(",")
    wanted = frozenset(profiles or map(str.strip, by_variable))
    named = (model.data["services"].get(key, {}).get("profiles") or () for key in services)
    return finalize.project(name, model, load_context, wanted.union(*named))


def _project_directory(files: Sequence[Path], start: Path) -> Path:
    return next((each.parent for each in files if each != discovery.STDIN), start)


def _with_cause(error: InvalidInput, load_context: LoadContext) -> InvalidInput:
    """Adds to the error the unset variables that the rejected value refers to."""
    unset = [name for name, path in load_context.notes if error.path.endswith(f": {path}")]
    if not unset:
        return error
    message = error.message.removeprefix(f"{error.path}: ")
    verb = "has" if len(unset) == 1 else "have"
    return InvalidInput(f"{message}; {' and '.join(unset)} {verb} no value", path=error.path)


def normalize_name(name: str) -> str:
    """Normalizes a project name as Compose does, to lowercase letters, digits, `-` and `_`."""
    return re.sub(r"[^a-z0-9_-]", "", name.lower()).lstrip("_-")


def _with_files(
    variables: Mapping[str, str], chosen: Sequence[Path], directory: Path, start: Path
) -> dict[str, str]:
    if chosen:
        return discovery.with_env_files(variables, chosen, start)
    if variables.get("COMPOSE_DISABLE_ENV_FILE", "").lower() in ("1", "t", "true"):
        return dict(variables)
    return discovery.with_env_files(variables, discovery.default_env_file(directory), start)


def _name(option: str, files: Sequence[Path], load_context: LoadContext) -> str:
    given = option or load_context.variables.get(_NAME, "")
    if given and given != normalize_name(given):
        raise InvalidInput(
            f"`{given}` is not a valid project name: it must consist of lowercase letters, "
            "digits, - and _, and begin with a letter or digit; use "
            f"{normalize_name(given) or 'another name'}",
            path="project name" if option else _NAME,
        )
    written = "" if given else sources.name_in(files, load_context)
    try:
        named = interpolate(written, load_context.variables)
    except InterpolationError as error:
        raise InvalidInput(str(error), path="name") from None
    found = given or normalize_name(named if written else load_context.directory.name)
    if not found:
        raise InvalidInput("the project has no name: add `name:` to the file", path="name")
    return found
