"""`warren login` and `warren logout`: get and delete the credential of a context without a key."""

import argparse
import json
import os
import sys
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.errors import FailedPrecondition, InvalidInput, PermissionDenied

if TYPE_CHECKING:
    from warren.client.contexts import Context
    from warren.client.login.gateway import Proof, Provider


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `login` and `logout` commands."""
    summary = "sign in with the cluster's identity provider"
    parser = common.add_command(subparsers, shared, "login", summary, login)
    more = "identity provider to use, if the cluster has several"
    parser.add_argument("--provider", metavar="NAME", default="", help=more)
    flow = parser.add_mutually_exclusive_group()
    more = "confirm a code on another device (default if there is no browser)"
    flow.add_argument("--device", action="store_true", help=more)
    more = "local port to which the browser returns (default: any free port)"
    flow.add_argument("--port", type=_port, default=0, help=more)
    more = "show your claims and the outcome of each rule, without getting a credential"
    parser.add_argument("--explain", action="store_true", help=more)
    summary = "delete the credential that warren login has stored"
    common.add_command(subparsers, shared, "logout", summary, logout)


def login(options: Options) -> int:
    """Signs in as the current job, or else as a person."""
    from warren.client.login import gateway, jobs, sessions

    (name, context), job = _keyless_context(options), jobs.current()
    if options.explain:
        proof = jobs.prove(job, context, options.provider) if job else _prove(options, context)
        return _show_explanation(options, gateway.explain(context, proof))
    if job:
        credential = sessions.resume(name, context, options.provider).credential
    else:
        credential = sessions.begin(name, context, _prove(options, context))
    data = {
        "context": name,
        "cluster": context.cluster,
        "name": credential.name,
        "role": credential.role,
        "stacks": list(credential.stacks),
        "access": credential.access,
        "not_after": f"{credential.not_after:%Y-%m-%dT%H:%M:%SZ}",
    }
    until = f"{credential.not_after:%Y-%m-%d %H:%M} UTC"
    line = f"Signed in to {context.cluster} as {credential.name} ({_grant(data)}) until {until}"
    return common.show_result(options, data, line)


def logout(options: Options) -> int:
    """Deletes the credential and its key. The cluster lists it until it expires."""
    from warren.client.login import sessions

    name, context = _keyless_context(options)
    file = sessions.file_of(name, context)
    with file.locked():
        changed = file.read() is not None
        file.path.unlink(missing_ok=True)
    line = f"Signed out of {context.cluster}" if changed else f"Not signed in to {context.cluster}"
    return common.show_result(options, {"context": name, "changed": changed}, line)


def _port(text: str) -> int:
    if not (text.isdecimal() and 0 < int(text) < 65536):
        raise argparse.ArgumentTypeError(f"{text!r} is not a port from 1 to 65535")
    return int(text)


def _keyless_context(options: Options) -> "tuple[str, Context]":
    from warren.client import contexts

    name = options.context or os.environ.get("WARREN_CONTEXT") or contexts.current()
    advice = "add the file from `warren context export` with `warren context add NAME FILE --use`"
    if not name:
        raise InvalidInput(f"no context is selected; {advice}")
    context = contexts.load(name)
    if context.client_key:
        raise FailedPrecondition(f"context {name} has its own key; to sign in instead, {advice}")
    return name, context


def _prove(options: Options, context: "Context") -> "Proof":
    from warren.client.login.flows import Flow

    flow, has_browser = Flow(_provider(options.provider, context), common.print_stderr), _browser()
    if options.device or (flow.offers_device and not has_browser and not options.port):
        return flow.on_device()
    return flow.in_browser(options.port, opens=has_browser)


def _provider(name: str, context: "Context") -> "Provider":
    from warren.client.login import gateway, jobs

    offered = [each for each in gateway.providers(context) if each.client_id]
    if not offered:
        message = f"cluster {context.cluster} has no identity provider for people"
        raise FailedPrecondition(f"{message} ({jobs.SETUP_HINT})")
    matching = [each for each in offered if name in ("", each.name)]
    if len(matching) != 1:
        names = ", ".join(each.name for each in offered)
        raise InvalidInput(f"must be one of {names}", path="--provider")
    return matching[0]


def _browser() -> bool:
    """Returns True if there is a browser that would not take over the terminal."""
    is_mac = sys.platform == "darwin" and "SSH_CONNECTION" not in os.environ
    return is_mac or any(map(os.environ.get, ("BROWSER", "DISPLAY", "WAYLAND_DISPLAY")))


def _show_explanation(options: Options, explained: Mapping[str, Any]) -> int:
    """Prints the claims and the rules. Raises PermissionDenied if the sign-in would be denied."""
    if options.output == "table":
        claims = explained["claims"].items()
        rows = [(name, json.dumps(value, ensure_ascii=False)) for name, value in claims]
        common.print_table(("CLAIM", "VALUE"), sorted(rows))
        print()
        rules = [(each["when"], _grant(each), each["outcome"]) for each in explained["rules"]]
        common.print_table(("RULE", "GRANTS", "OUTCOME"), rules)
        print()
    result = f"You would be signed in as {explained['name']} ({_grant(explained)})"
    common.show_result(options, explained, *([result] if explained["role"] else []))
    if not explained["role"]:
        raise PermissionDenied(f"the sign-in would be denied: {explained['denial']}")
    return 0


def _grant(granted: Mapping[str, Any]) -> str:
    stacks = ", ".join(granted["stacks"] or ())
    return f"{granted['role']} in {stacks}" if stacks else str(granted["role"])
