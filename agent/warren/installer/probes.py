"""Examines new hosts with ssh, so that a host that Ansible cannot use is reported in one line.

A probe changes nothing on the host. It checks only what Ansible itself needs, and leaves the
requirements of a node to the preflight role.
"""

import ipaddress
import shlex
import socket
import subprocess
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any

from warren.installer import networks
from warren.installer.networks import HostNetworks
from warren.installer.targets import Target
from warren.model.errors import FailedPrecondition

_PARALLEL = 20
_SESSION_SECONDS = 60
_PROMPT = "[sudo via warren] password:"
_SCRIPT = (
    "echo; echo warren:system=$(uname -s); echo warren:hostname=$(uname -n); "
    f"{networks.SCRIPT}"
    'for python in "$1" python3 python3.14 python3.13 python3.12 python3.11 python3.10 python3.9; '
    'do "$python" -c "import sys; sys.exit(sys.version_info < (3, 9))" </dev/null 2>/dev/null '
    "&& echo warren:python=yes && break; done; "
    "if [ $(id -u) = 0 ]; then echo warren:root=login; "
    'elif [ -z "$(command -v "$2")" ]; then echo warren:root=missing; '
    'elif "$2" -H -n -u root sh -c true </dev/null 2>/dev/null; then echo warren:root=sudo; '
    f'elif "$2" -H -S -p "{_PROMPT}" -u root sh -c true; then echo warren:root=password; '
    "else echo warren:root=refused; fi"
)
"""Runs sudo as Ansible does. The password, if there is one, is on standard input."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Login:
    """How to log in to the hosts."""

    variables: Mapping[str, Any] = field(default_factory=dict)
    """The Ansible variables that a new host gets, of which those for SSH apply."""
    connect_seconds: int
    accept_keys: bool = False
    """Whether to trust the key of a host that is not known yet. A changed key is never trusted."""
    interactive: bool = False
    """Whether ssh can ask the user about an unknown key."""
    sudo_password: str = field(default="", repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class Machine:
    """A host that Ansible can use."""

    target: Target
    hostname: str
    address: str = ""
    """The IPv4 address at which the control node reaches the host, if it has one."""
    networks: HostNetworks = field(default_factory=HostNetworks)
    needs_sudo: bool = False
    become_method: str = ""
    """The plugin that recognizes the password prompt of the host's sudo, if Ansible's does not."""


def examine(targets: Sequence[Target], login: Login) -> list[Machine]:
    """Probes the hosts in parallel. Raises FailedPrecondition for the first unusable one."""
    with ThreadPoolExecutor(_PARALLEL) as pool:
        answers = list(pool.map(lambda target: _probe(target, login), targets))
    machines = []
    for target, answer in zip(targets, answers, strict=True):
        if login.interactive and _has_unknown_key(answer.stderr):
            # ssh shows the fingerprint, asks on the terminal, and records the key.
            _ssh(target, login, ("-oNumberOfPasswordPrompts=0",), "true", seconds=None)
            answer = _probe(target, login)
        facts = _facts(answer.stdout)
        if problem := _host_problem(facts, login) if facts else _login_problem(answer):
            raise FailedPrecondition(f"{target}: {problem}")
        machines.append(
            Machine(
                target=target,
                hostname=facts.get("hostname", ""),
                address=_address(target, login),
                networks=networks.parse(facts),
                needs_sudo=facts["root"] != "login",
                become_method=_become_method(target, facts, answer.stderr),
            )
        )
    return machines


def _probe(target: Target, login: Login) -> subprocess.CompletedProcess[str]:
    options = ["-oBatchMode=yes"]
    if login.accept_keys:
        options.append("-oStrictHostKeyChecking=accept-new")
    python = _variable(login, "ansible_python_interpreter") or "python3"
    sudo = _variable(login, "ansible_become_exe") or "sudo"
    # The login shell may be fish or csh, so the script runs in sh, and is a single line.
    command = shlex.join(("sh", "-c", _SCRIPT, "sh", python, sudo))
    return _ssh(target, login, options, command, seconds=login.connect_seconds + _SESSION_SECONDS)


def _ssh(
    target: Target, login: Login, options: Sequence[str], *command: str, seconds: int | None
) -> subprocess.CompletedProcess[str]:
    # ssh uses the first value that it gets for an option.
    argv = ["ssh", "-T", *options, f"-oConnectTimeout={login.connect_seconds}", "-oLogLevel=ERROR"]
    for option, value in (
        ("-l", target.user or _variable(login, "ansible_user")),
        ("-p", str(target.port or _variable(login, "ansible_port"))),
        ("-i", _variable(login, "ansible_ssh_private_key_file")),
    ):
        argv += [option, value] if value else []
    for name in ("ansible_ssh_common_args", "ansible_ssh_extra_args"):
        try:
            argv += shlex.split(_variable(login, name))
        except ValueError as error:
            raise FailedPrecondition(f"{name}: {error}") from None
    argv += ["--", target.host, *command]
    try:
        return subprocess.run(
            argv,
            input=login.sudo_password + "\n" * bool(login.sudo_password),
            capture_output=True,
            text=True,
            errors="replace",
            timeout=seconds,
            check=False,
        )
    except FileNotFoundError:
        raise FailedPrecondition("ssh is not installed: install the OpenSSH client") from None
    except subprocess.TimeoutExpired:
        return subprocess.CompletedProcess(argv, 255, "", f"no response in {seconds} s")


def _variable(login: Login, name: str) -> str:
    """Returns a variable's value, unless it is a template, which only Ansible can evaluate."""
    value = str(login.variables.get(name) or "")
    return "" if "{{" in value else value


def _facts(output: str) -> dict[str, str]:
    """Returns the script's results, or nothing if it did not finish."""
    lines = (line for line in output.splitlines() if line.startswith("warren:"))
    facts = dict(line.removeprefix("warren:").partition("=")[::2] for line in lines)
    return facts if "root" in facts else {}


def _has_unknown_key(errors: str) -> bool:
    return "Host key verification failed" in errors and not _has_changed_key(errors)


def _has_changed_key(errors: str) -> bool:
    return "HAS CHANGED" in errors or "REVOKED" in errors


def host_key_problem(errors: str) -> str:
    """Returns what to do if ssh's errors are about the host's key, or an empty string."""
    if _has_changed_key(errors):
        return (
            "the host key has changed or is revoked: if you reinstalled the host, remove its old "
            "key with ssh-keygen -R"
        )
    if _has_unknown_key(errors):
        return (
            "the host key is unknown: connect once with ssh to verify it, or trust it with "
            "--accept-host-keys"
        )
    return ""


def _login_problem(answer: subprocess.CompletedProcess[str]) -> str:
    if problem := host_key_problem(answer.stderr):
        return problem
    lines = answer.stderr.strip().splitlines() or answer.stdout.strip().splitlines()
    reason = lines[-1].removeprefix("ssh: ") if lines else f"exit code {answer.returncode}"
    if answer.returncode != 255:
        return f"cannot run a shell script after logging in: {reason}"
    if "Permission denied (" in answer.stderr or "authentication failures" in answer.stderr:
        return (
            "the login was refused: check the user, and pass a key with --identity, load one with "
            "ssh-add, or install one with ssh-copy-id"
        )
    return f"unreachable: {reason}"


def _host_problem(facts: Mapping[str, str], login: Login) -> str:
    if facts.get("system") != "Linux":
        return f"the host runs {facts.get('system')}, but Warren requires Linux"
    if facts["root"] == "missing":
        return "sudo is not installed: install it, or log in as root"
    if facts["root"] == "refused" and login.sudo_password:
        return "sudo refused the password or the user"
    if facts["root"] == "refused" and "ansible_become_password" not in login.variables:
        return "sudo needs a password or refuses the user: add --ask-become-pass, or log in as root"
    if "python" not in facts:
        return "Python 3.9 or later is not installed: install the host's python3 package"
    return ""


def _become_method(target: Target, facts: Mapping[str, str], errors: str) -> str:
    """Returns the plugin for sudo's prompt. Raises FailedPrecondition if there is none."""
    lines = [line.strip() for line in errors.splitlines()]
    if any(line.startswith(f"[sudo: {_PROMPT}") for line in lines):
        return "warren.core.sudo_rs"
    if facts["root"] == "password" and not any(line.startswith(_PROMPT) for line in lines):
        raise FailedPrecondition(
            f"{target}: sudo asks for the password with a prompt that Ansible does not recognize: "
            "set passprompt_override in sudoers, allow sudo without a password, or log in as root"
        )
    return ""


def _address(target: Target, login: Login) -> str:
    """Resolves the host here, because an SSH alias means nothing to the other nodes."""
    settings = _ssh(target, login, ("-G",), seconds=_SESSION_SECONDS).stdout.splitlines()
    name = dict(line.partition(" ")[::2] for line in settings).get("hostname", target.host)
    try:
        address = socket.gethostbyname(name)
    except (OSError, UnicodeError):
        return ""
    return "" if ipaddress.ip_address(address).is_loopback else address
