"""`warren cluster autolock on|rotate|off` and `warren cluster unlock`.

The unlock key is read from a prompt, a file or stdin, because every user of the machine could read
it on the command line.
"""

import argparse
import sys
from collections.abc import Iterable
from getpass import getpass
from pathlib import Path
from typing import TYPE_CHECKING

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.errors import FailedPrecondition, InvalidInput, WaitFailed

if TYPE_CHECKING:
    from warren.model.services import Secret
    from warren.model.views import AutolockView


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `unlock` and `autolock` under `warren cluster`."""
    parser = common.add_command(
        commands,
        shared,
        "unlock",
        "unlock restarted managers so that they can decrypt secrets",
        unlock,
    )
    _add_key_file(parser, "--key-file", "the unlock key")

    acts = common.add_group(
        commands, "autolock", "manage the unlock key that protects secrets at rest"
    )
    parser = common.add_command(
        acts, shared, "on", "enable autolock: managers must be unlocked after each start", enable
    )
    _add_key_file(parser, "--key-file", "the unlock key")
    parser = common.add_command(
        acts,
        shared,
        "rotate",
        "change the unlock key and rotate the encryption key for secrets",
        rotate,
    )
    _add_key_file(parser, "--key-file", "the current unlock key")
    _add_key_file(parser, "--new-key-file", "the new unlock key")
    common.add_command(
        acts, shared, "off", "disable autolock: store the encryption keys unprotected", disable
    )


def unlock(options: Options) -> int:
    """Sends the unlock key to the locked managers."""
    from warren.bootstrap import autolock

    with common.client(options) as client:
        view = client.get_autolock()
        if view.lock is None:
            line = "autolock is off: no manager is locked"
            return common.show_result(options, {"unlocked": []}, line)
        passphrase = _read_key(options.key_file, "unlock key")
        unlocked = autolock.unlock(client, passphrase)
        unresponsive = autolock.unresponsive(client.get_autolock())
    line = f"unlocked: {', '.join(unlocked)}" if unlocked else "no manager is locked"
    common.show_result(options, {"unlocked": list(unlocked)}, line)
    _require_all_responded(unresponsive)
    return 0


def enable(options: Options) -> int:
    """Enables autolock with a new unlock key."""
    from warren.bootstrap import autolock

    with common.client(options) as client:
        if client.get_autolock().lock is not None:
            raise FailedPrecondition(autolock.ALREADY_ON_MESSAGE)
        view = autolock.turn_on(client, _read_new_key(options.key_file, "unlock key"))
    return _show_locked(options, view, "autolock is on; secrets are being re-encrypted")


def rotate(options: Options) -> int:
    """Changes the unlock key."""
    from warren.bootstrap import autolock

    with common.client(options) as client:
        now = _read_key(options.key_file, "current unlock key")
        view = autolock.change(client, now, _read_new_key(options.new_key_file, "new unlock key"))
    return _show_locked(options, view, "unlock key changed; secrets are being re-encrypted")


def disable(options: Options) -> int:
    """Disables autolock."""
    from warren.bootstrap import autolock

    with common.client(options) as client:
        changed = autolock.turn_off(client)
    line = "autolock is off" if changed else "autolock is already off"
    return common.show_result(options, {"changed": changed}, line)


def _add_key_file(parser: argparse.ArgumentParser, option: str, what: str) -> None:
    parser.add_argument(
        option,
        metavar="FILE",
        help=f"read {what} from this file, or - for stdin (default: prompt on a terminal, else "
        "stdin)",
    )


def _read_new_key(file: str | None, noun: str) -> "Secret":
    """Reads a new unlock key, and asks for confirmation if it is typed at a prompt."""
    passphrase = _read_key(file, noun)
    if file is None and sys.stdin.isatty() and getpass(f"confirm {noun}: ") != passphrase:
        raise InvalidInput("the two entries do not match", path=noun)
    return passphrase


def _read_key(file: str | None, noun: str) -> "Secret":
    """Reads an unlock key. Only one line of stdin is consumed, so that a second key can follow."""
    from warren.model.services import Secret

    if file not in (None, "-"):
        try:
            text = Path(str(file)).read_text()
        except OSError as error:
            raise InvalidInput(f"cannot read the file: {error.strerror}", path=str(file)) from None
        except UnicodeDecodeError as error:
            raise InvalidInput(f"is not {error.encoding} text", path=str(file)) from None
    elif file is None and sys.stdin.isatty():
        text = getpass(f"{noun}: ")
    else:
        text = sys.stdin.readline()
    text = text.rstrip("\r\n")
    if not text:
        raise InvalidInput("must not be empty", path=noun)
    return Secret(text)


def _show_locked(options: Options, view: "AutolockView", line: str) -> int:
    """Prints the result, and warns about managers that did not receive the key."""
    from warren.reports import credential_reports

    common.show_result(options, credential_reports.autolock(view), line)
    names = [each.name for each in view.managers if each.locked or not each.answered]
    if names:
        common.print_stderr(
            f"managers that need unlocking: {', '.join(names)}; run warren cluster unlock"
        )
    return 0


def _require_all_responded(unresponsive: Iterable[str]) -> None:
    if names := ", ".join(unresponsive):
        raise WaitFailed(f"managers that did not respond and may still be locked: {names}")
