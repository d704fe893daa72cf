"""The commands and options of Docker Compose that `warren compose` does not implement.

Each is in one of the tables here, so that it either has no effect on the result or fails with its
alternative. Because argparse prefers an exact match, none is taken for an abbreviation of another
option. A key is the command, or `compose` for the options before it, followed by the options.
"""

import argparse
from collections.abc import Iterator, Mapping
from typing import Any

from warren.cli import common
from warren.cli.parser import Parser

_LOGS = "use warren compose logs -f"
_EXIT_CODE = "use warren compose run SERVICE, which exits with the code of the service"
_WATCH = "run warren compose up after each change"
_REGISTRY = "warren compose build sends images to the cluster; for a registry, use docker compose"
_BUILDER = "use docker build, and then warren image push"
_CONFIG = "use docker compose config, which needs no daemon"
_RESUME = "use warren compose stop and start"

COMMANDS: Mapping[str, str] = {
    "attach": f"{_LOGS}, or warren compose exec SERVICE sh",
    "bridge": "use warren compose convert for Warren's manifests",
    "commit": "put the change into a Dockerfile, and run warren compose build",
    "create": "use warren compose up, or up --dry-run to see what it would create",
    "events": "use warren events",
    "export": "use warren compose cp SERVICE:/PATH - for a tar archive",
    "images": "use warren compose config --images, or warren stack services PROJECT",
    "kill": "use warren compose stop -t 0, or send a signal with warren compose exec SERVICE kill",
    "pause": _RESUME,
    "port": "use warren stack services PROJECT, or warren port-forward for an unpublished port",
    "publish": "use docker compose publish",
    "push": _REGISTRY,
    "rm": "a stopped service has no containers; use warren compose down, or warren service rm NAME",
    "scale": "use warren compose up --no-recreate --scale SERVICE=REPLICAS SERVICE",
    "stats": "use warren top",
    "top": "use warren compose exec SERVICE ps, or warren top for CPU and memory",
    "unpause": _RESUME,
    "version": "use warren --version",
    "volumes": "use warren volume ls, or warren compose config --volumes",
    "wait": _EXIT_CODE,
    "watch": _WATCH,
}
UNSUPPORTED: Mapping[str, str] = {
    "compose --all-resources": "mount a resource in a service, or create it with warren apply",
    "compose -v --version": "use warren --version",
    "up --abort-on-container-exit --abort-on-container-failure --exit-code-from": _EXIT_CODE,
    "up --attach --attach-dependencies": f"{_LOGS} afterwards",
    "up --no-start": "use warren compose build or pull to prepare the images, or up --dry-run",
    "up -V --renew-anon-volumes": "list the paths in disposable_paths under x-warren",
    "up -w --watch": _WATCH,
    "down SERVICE": "use warren compose stop SERVICE, or warren service rm PROJECT-SERVICE",
    "down --rmi": "nodes remove unused images themselves; use warren image rm for built images",
    "build --check --print": "use docker compose build",
    "build -m --memory --provenance --sbom": _BUILDER,
    "build --push": _REGISTRY,
    "build --ssh": "set build.ssh in the Compose file",
    "config --environment --hash --models --variables": _CONFIG,
    "config --no-consistency --no-env-resolution --no-interpolate": _CONFIG,
    "config --no-normalize --no-path-resolution": _CONFIG,
    "config --lock-image-digests --resolve-image-digests": "warren compose up pins the digests",
    "cp --all": "use warren cp with the name of the task",
    "exec --dry-run": "use warren compose ps SERVICE to see the tasks",
    "exec --privileged": "use -u root, or set privileged or cap_add for the service",
    "run --cap-add --cap-drop": "set cap_add or cap_drop for the service",
    "run --dry-run": "use warren compose up --dry-run SERVICE",
    "run --env-from-file": "use -e KEY=VALUE, or set env_file for the service",
    "run -l --label": "set labels for the service",
    "run -p --publish -P --service-ports": "use warren port-forward with the job's name",
    "run --remove-orphans": "warren compose up removes the services that the file no longer has",
    "run --use-aliases": "a one-off command gets no traffic; use warren compose exec SERVICE",
    "run -v --volume": "add the volume to the service, or pass the data through stdin or stdout",
    "ps --no-trunc": "use -o json",
    "ps --orphans=false": "name the services to show",
}
WITHOUT_EFFECT = (
    "compose --ansi= --compatibility --no-ansi --parallel= --progress= --verbose",
    "up --menu --no-attach= --no-color --no-log-prefix --timestamps",
    "up --quiet-build --quiet-pull -y --yes",
    "down --remove-orphans",
    "build --progress= --parallel --force-rm",
    "config --dry-run",
    "convert --dry-run",
    "logs --dry-run",
    "ls --dry-run",
    "ps --dry-run --orphans",
    "run -q --quiet --quiet-build --quiet-pull",
    "start --wait",
)
"""Options that only change Docker's progress display, or ask for what Warren always does.

One that ends in `=` takes a value.
"""
_REQUESTS = "it limits each request to the cluster; use -t for the time that tasks get to exit"
_TEMPLATE = "use table or json, and process JSON with a tool such as jq"
OTHER_MEANING: Mapping[str, str] = {
    "up --timeout": _REQUESTS,
    "down --timeout": _REQUESTS,
    "build --builder": "it selects docker, podman or buildah; set $BUILDX_BUILDER for Docker's",
    "config -o --output": "it selects json or yaml; redirect the output with > FILE",
    "ls --format": _TEMPLATE,
    "ps --format": _TEMPLATE,
}
"""Options that Warren has too. A value that could be meant for either of them gives a warning."""


def register(parser: Parser) -> None:
    """Adds the hidden options of one command, or of `compose` itself."""
    command = parser.prog.rpartition(" ")[2]
    hidden: dict[str, Any] = {"help": argparse.SUPPRESS, "default": argparse.SUPPRESS}
    for name, advice in _rows(UNSUPPORTED, command):
        count = "?" if name.startswith("-") else "*"
        parser.add_argument(name, action=_Unsupported, nargs=count, const=advice, **hidden)
    for name, _ in _rows(dict.fromkeys(WITHOUT_EFFECT, ""), command):
        action = "store" if name.endswith("=") else "store_true"
        parser.add_argument(name.removesuffix("="), action=action, dest="_ignored", **hidden)
    for name, advice in _rows(OTHER_MEANING, command):
        # The actions of the global options are shared with other commands, so they stay unchanged.
        actions = parser._option_string_actions
        actions[name] = _OtherMeaning(actions[name], advice)


def _rows(table: Mapping[str, str], command: str) -> Iterator[tuple[str, str]]:
    for key, advice in table.items():
        first, *names = key.split()
        yield from ((name, advice) for name in names if first == command)


class _Unsupported(argparse.Action):
    def __call__(self, parser: Any, _namespace: Any, values: Any, name: str | None = None) -> None:
        if name or values:
            parser.refuse(f"{name or self.dest} is not supported: {self.const}")


class _OtherMeaning(argparse.Action):
    def __init__(self, own: argparse.Action, advice: str) -> None:
        super().__init__(own.option_strings, own.dest, help=own.help)
        self._own, self._advice = own, advice

    def __call__(self, parser: Any, namespace: Any, values: Any, name: str | None = None) -> None:
        try:
            value = parser._get_values(self._own, [values])
        except argparse.ArgumentError:
            parser.refuse(f"{name} {values} is not supported: {self._advice}")
        if self._own.choices is None:
            common.print_stderr(f"{parser.prog}: {name} differs from Docker's: {self._advice}")
        self._own(parser, namespace, value, name)
