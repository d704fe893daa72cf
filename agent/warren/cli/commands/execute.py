"""`warren exec`: runs a command in a task, as if it ran locally.

Standard input is forwarded, including end of file, and the command gets a TTY if this process has
one. Output is streamed and signals are forwarded. The command is stopped when this process exits.
"""

import argparse
import os
import select
import signal
import stat
import sys
import termios
import threading
import tty
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.options import variables
from warren.model import containers, exit_codes
from warren.model.errors import InvalidInput, Unsupported

if TYPE_CHECKING:
    from warren.client import Client
    from warren.client.commands import RunningCommand

STDIN, STDOUT, STDERR = 0, 1, 2
TIMEOUT = timedelta(minutes=10)
_CHUNK_BYTES = 64 * 1024


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `exec` command."""
    parser = common.add_command(commands, shared, "exec", "run a command in a task", execute)
    parser.add_argument("service", metavar="SERVICE|TASK")
    parser.add_argument("command", nargs=argparse.REMAINDER, metavar="-- COMMAND …")
    add_options(parser, "10m, or 0s with a TTY or -d")
    more = "run the command in this sidecar"
    parser.add_argument("--container", default="", metavar="NAME", help=more)


def add_options(parser: argparse.ArgumentParser, default_timeout: str) -> None:
    """Adds the options that `run_in` reads."""
    add_process_options(parser)
    more = "run the command in the background, and discard its output"
    parser.add_argument("-d", "--detach", action="store_true", help=more)
    more = "do not forward stdin; useful in shell loops that read from it"
    parser.add_argument("-n", "--no-stdin", action="store_true", help=more)
    more = f"time limit for the command, or 0s for none (default: {default_timeout})"
    parser.add_argument("--exec-timeout", type=common.duration, metavar="DURATION", help=more)


def add_process_options(parser: argparse.ArgumentParser) -> None:
    """Adds the options that `exec` shares with `compose run`."""
    more = "set a variable, or pass on its local value (repeatable)"
    parser.add_argument(
        "-e", "--env", action="append", default=[], metavar="KEY[=VALUE]", help=more
    )
    more = "user to run the command as, by name or ID (default: the service's user)"
    parser.add_argument("-u", "--user", default="", metavar="USER[:GROUP]", help=more)
    more = "working directory of the command"
    parser.add_argument("-w", "--workdir", default="", metavar="DIRECTORY", help=more)
    more = "forward stdin (the default)"
    parser.add_argument("-i", "--interactive", action="store_true", help=more)
    more = "allocate a TTY (default: if stdin, stdout and stderr are terminals)"
    parser.add_argument("-t", "--tty", action="store_true", default=None, help=more)
    more = "do not allocate a TTY"
    parser.add_argument("-T", "--no-tty", "--no-TTY", dest="tty", action="store_false", help=more)


def execute(options: Options) -> int:
    """Runs the command and returns its exit code."""
    if not command_of(options):
        raise InvalidInput("is required; usage: warren exec NAME -- COMMAND", path="command")
    with common.client(options) as client:
        return run_in(options, client, containers.qualified(options.service, options.container))


def command_of(options: Options) -> list[str]:
    """Returns the command without a leading `--`."""
    words: list[str] = options.command
    return words[1:] if words[:1] == ["--"] else words


def run_in(options: Options, client: "Client", target: str) -> int:
    """Runs the command in a task or service, and returns its exit code."""
    command, env = command_of(options), variables.parse(options.env, "--env")
    has_input, terminal = streams(options)
    timeout = options.exec_timeout
    if timeout is None:
        timeout = timedelta() if terminal or options.detach else TIMEOUT
    try:
        running = client.run(
            target,
            command,
            has_input=has_input,
            terminal=terminal,
            timeout=timeout,
            user=options.user,
            env=env,
            working_dir=options.workdir,
            detach=options.detach,
        )
    except Unsupported as error:
        if options.user or env or options.workdir or options.detach:  # The fallback lacks these.
            raise
        cause = error.message.partition(";")[0]  # The advice is replaced below.
        if has_input and _has_pending_input():
            message = f"{cause}: it cannot forward stdin; upgrade it, or use -n"
            raise Unsupported(message) from None
        if terminal:
            common.print_stderr(f"{cause}: running the command without stdin or a TTY")
        return _exec_without_stdin(client, target, command, timeout or TIMEOUT)
    return relay(running, has_input=has_input, has_terminal=bool(terminal))


def streams(options: Options) -> tuple[bool, tuple[int, int] | None]:
    """Returns whether the command gets stdin, and the size of its TTY if it gets one."""
    if options.detach:
        return False, None
    has_input = not options.no_stdin and _can_read_stdin()
    return has_input, _terminal(options, has_input=has_input)


def relay(running: "RunningCommand", *, has_input: bool, has_terminal: bool) -> int:
    """Connects the command to this process's streams and signals, and returns its exit code."""
    interrupted = threading.Event()
    with _raw_terminal(running) if has_terminal else _forward_signals(running, interrupted):
        if has_input:
            feeder = threading.Thread(
                target=_forward_stdin, args=(running, interrupted), daemon=True
            )
            feeder.start()
        code = _stream_output(running)
    return _report_kill(code)


def _report_kill(code: int) -> int:
    if code == exit_codes.KILLED:
        common.print_stderr(f"warren: the command terminated with {exit_codes.describe(code)}")
    return code


def _can_read_stdin() -> bool:
    """Returns False in a background process, which reading from the terminal would stop."""
    try:
        return os.tcgetpgrp(STDIN) == os.getpgrp()
    except OSError:  # Stdin is not a terminal, or not the controlling terminal.
        return True


def _terminal(options: Options, *, has_input: bool) -> tuple[int, int] | None:
    """Returns the columns and rows of the command's TTY, or None if it gets no TTY."""
    if options.tty and not (has_input and os.isatty(STDIN)):
        raise InvalidInput("standard input is not a terminal", path="tty")
    ours = has_input and all(os.isatty(stream) for stream in (STDIN, STDOUT, STDERR))
    if not (ours if options.tty is None else options.tty):
        return None
    return _size()


def _size() -> tuple[int, int]:
    columns, rows = os.get_terminal_size(STDIN)
    return columns, rows


def _stream_output(running: "RunningCommand") -> int:
    try:
        for part in running:
            stream = sys.stderr if part.stderr else sys.stdout
            stream.buffer.write(part.data)
            stream.flush()
    finally:
        running.close()
    return running.exit_code


def _forward_stdin(running: "RunningCommand", interrupted: threading.Event) -> None:
    """Forwards stdin to the command.

    End of file is not sent after Ctrl-C, so that the command cannot mistake a truncated dump for a
    complete one.
    """
    while data := _read():
        if not running.write(data):
            return
    if not interrupted.is_set():
        running.end_input()


def _read() -> bytes:
    try:
        return os.read(STDIN, _CHUNK_BYTES)
    except OSError:  # The terminal was closed.
        return b""


@contextmanager
def _forward_signals(running: "RunningCommand", interrupted: threading.Event) -> Iterator[None]:
    """Forwards the first SIGINT or SIGTERM to the command. A second one stops both processes."""
    ours: dict[int, Callable[..., Any] | signal.Handlers] = {
        signal.SIGINT: signal.default_int_handler,
        signal.SIGTERM: signal.SIG_DFL,
    }

    def forward(number: int, _: object) -> None:
        interrupted.set()
        for each, handler in ours.items():
            signal.signal(each, handler)
        running.signal(signal.Signals(number).name)

    before = {number: signal.signal(number, forward) for number in ours}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


@contextmanager
def _raw_terminal(running: "RunningCommand") -> Iterator[None]:
    """Puts the terminal in raw mode, so that all keys, including Ctrl-C, reach the command."""
    settings = termios.tcgetattr(STDIN)
    handlers = {
        signal.SIGWINCH: lambda *_: running.resize(*_size()),
        signal.SIGTERM: lambda *_: sys.exit(128 + signal.SIGTERM),
    }
    before = {number: signal.signal(number, handler) for number, handler in handlers.items()}
    tty.setraw(STDIN)
    try:
        yield
    finally:
        termios.tcsetattr(STDIN, termios.TCSADRAIN, settings)
        for number, handler in before.items():
            signal.signal(number, handler)


def _has_pending_input() -> bool:
    """Returns True if stdin has, or may later have, input that would be lost.

    Terminal input does not count, because the next program can still read it.
    """
    if os.isatty(STDIN):
        return False
    if stat.S_ISREG(os.fstat(STDIN).st_mode):
        return os.lseek(STDIN, 0, os.SEEK_CUR) < os.fstat(STDIN).st_size
    readable, _, _ = select.select([STDIN], [], [], 0)
    return not readable or bool(_read())


def _exec_without_stdin(client: "Client", task: str, command: list[str], timeout: timedelta) -> int:
    """Runs the command without stdin, which managers and nodes of older releases support."""
    done = client.execute(task, command, timeout=timeout)
    for stream, data in ((sys.stdout, done.stdout), (sys.stderr, done.stderr)):
        stream.buffer.write(data)
        stream.flush()
    return _report_kill(done.exit_code)
