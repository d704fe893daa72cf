"""`warren compose config` and `convert`, which only read the Compose files."""

import argparse
import shlex
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.commands.compose import conversion, selection
from warren.cli.common import Options, Subparsers

if TYPE_CHECKING:
    from warren.compose.project import Project


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `convert` and `config`."""
    summary = "convert Compose files to manifests for warren apply"
    conversion.add_socket_option(common.add_command(commands, shared, "convert", summary, convert))
    parser = common.add_command(
        commands,
        shared,
        "config",
        "print the merged and interpolated Compose configuration",
        config,
    )
    selection.add_services_argument(parser, "print, with their dependencies")
    selection.add_format_option(parser, "yaml", "json")
    parser.add_argument("-q", "--quiet", action="store_true", help="only validate the files")
    lists = parser.add_mutually_exclusive_group()
    for name in ("services", "volumes", "networks", "images", "profiles"):
        more = f"only print the names of the {name}"
        lists.add_argument(f"--{name}", dest="listed", action="store_const", const=name, help=more)


def convert(options: Options) -> int:
    """Prints the manifests for the application. Secret values are never printed."""
    from warren.compose import converting
    from warren.compose.converting.builds import without_secret_values

    converted = conversion.report_notes(
        converting.convert(
            selection.project(options),
            without_docker_socket=options.without_docker_socket,
            keeps_image_volumes=True,
        )
    )
    for volume, folder in converted.fills.items():
        source = folder if Path(folder).is_file() else f"{folder}/."
        command = f"warren cp {shlex.quote(source)} volume:{volume}"
        common.print_stderr(
            f"{volume}: warren apply creates this volume empty; populate it with {command}"
        )
    data: dict[str, Any] = {}
    for section, manifests in converted.sections.items():
        named = {
            each["name"]: _without(without_secret_values(each), "name", "value")
            for each in manifests
        }
        # Custom resources of different kinds can have the same name.
        data |= {section: named if len(named) == len(manifests) else manifests} if named else {}
    for secret in converted.sections["secrets"]:
        if "value" in secret:
            common.print_stderr(
                f"{secret['name']}: the value is not printed; set it with warren secret create"
            )
    return _show(options, data)


def config(options: Options) -> int:
    """Prints the interpolated and merged Compose files, in long syntax."""
    from warren.compose.converting import format_note

    if options.listed == "profiles":
        options.profile = ["*"]
    project = selection.project(options, options.compose_service)
    if options.compose_service:
        keys = selection.with_dependencies(project, options.compose_service)
        project = replace(project, services={key: project.services[key] for key in keys})
    for note in project.notes:
        common.print_stderr(format_note(note))
    if options.quiet:
        return 0
    if options.listed:
        names = _names(project, options.listed)
        return common.show_result(options, names, *names)
    data: dict[str, Any] = {"name": project.name}
    for section in ("services", "networks", "volumes", "configs", "secrets"):
        found = getattr(project, section)
        if section == "secrets":  # Like Docker, this shows a secret's source but not its value.
            found = {
                name: {key: value for key, value in each.items() if key != "content"}
                for name, each in found.items()
            }
        data |= {section: found} if found else {}
    data |= {"x-warren": project.extension} if project.extension else {}
    data |= _services_and_jobs(project)
    return _show(options, data if options.output == "json" else _escaped(data))


def _escaped(value: Any) -> Any:
    """Doubles each `$` in the values, so that the output can be read as a Compose file again."""
    if isinstance(value, Mapping):
        return {key: _escaped(each) for key, each in value.items()}
    if isinstance(value, list | tuple):
        return list(map(_escaped, value))
    return value.replace("$", "$$") if isinstance(value, str) else value


def _names(project: "Project", listed: str) -> list[str]:
    from warren.compose.converting import builds

    services = project.services
    if listed == "images":
        found = (e.get("image") or builds.image_of(project, key) for key, e in services.items())
        return list(found)
    if listed == "profiles":
        return sorted({name for each in services.values() for name in each.get("profiles") or ()})
    return list(getattr(project, listed))


def _services_and_jobs(project: "Project") -> dict[str, Any]:
    """Separates the jobs from the services again, which the loader has combined."""
    from warren.compose.project import TRIGGERS

    jobs = {
        key: _without(dict(each), TRIGGERS) | {"triggers": _without(each[TRIGGERS], "job")}
        for key, each in project.services.items()
        if TRIGGERS in each
    }
    return {"services": _without(dict(project.services), *jobs), "jobs": jobs} if jobs else {}


def _show(options: Options, data: Any) -> int:
    if options.output == "json":
        return common.show_data(options, data)
    import yaml

    from warren.model.typed import text_of

    class Dumper(yaml.SafeDumper):
        """Writes multi-line text as blocks, keeps numbers as typed, and never uses aliases."""

        def ignore_aliases(self, _data: Any) -> bool:
            return True

    def text(dumper: Dumper, value: object) -> Any:
        style = "|" if "\n" in str(value) else None
        return dumper.represent_scalar("tag:yaml.org,2002:str", str(value), style=style)

    def number(dumper: Dumper, value: object) -> Any:
        kind = "int" if isinstance(value, int) else "float"
        return dumper.represent_scalar(f"tag:yaml.org,2002:{kind}", text_of(value) or str(value))

    Dumper.add_representer(str, text)
    Dumper.add_multi_representer(str, text)
    Dumper.add_multi_representer(int, number)
    Dumper.add_multi_representer(float, number)
    common.print_yaml(data, Dumper)
    return 0


def _without(manifest: dict[str, Any], *keys: str) -> dict[str, Any]:
    return {key: value for key, value in manifest.items() if key not in keys}
