"""Shows output in tmux, as an independent terminal emulator, and records real programs."""

import fcntl
import os
import re
import struct
import subprocess
import termios
import unicodedata
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from tests.contract.support.manager_processes import wait_until

COLUMNS, ROWS = 60, 12
ENVIRONMENT = {"PATH": os.environ["PATH"], "TERM": "xterm", "LANG": "C.UTF-8", "HISTFILE": ""}
ATTRIBUTES = {1: "bold", 2: "faint", 3: "italic", 4: "underline", 7: "inverse", 9: "struck"}


def record(command: str, keys: bytes, directory: Path) -> bytes:
    """Returns what a command writes to a terminal on which the keys were typed ahead."""
    ours, theirs = os.openpty()
    fcntl.ioctl(ours, termios.TIOCSWINSZ, struct.pack("HHHH", ROWS, COLUMNS, 0, 0))
    modes = termios.tcgetattr(theirs)
    modes[3] &= ~termios.ICANON
    termios.tcsetattr(theirs, termios.TCSANOW, modes)
    os.write(ours, keys)
    words = ("timeout", "60", "setsid", "--ctty", "--wait", "sh", "-c", command)
    environment, output = {**ENVIRONMENT, "HOME": str(directory)}, b""
    with subprocess.Popen(
        words, stdin=theirs, stdout=theirs, stderr=theirs, cwd=directory, env=environment
    ) as process:
        os.close(theirs)
        with suppress(OSError):  # EIO means that the command has exited.
            while data := os.read(ours, 2**16):
                output += data
    os.close(ours)
    assert process.returncode == 0, output
    return output


def screens(outputs: Sequence[bytes], directory: Path) -> list[dict[str, Any]]:
    """Returns the cursor and the rows that each output leaves on a new screen."""

    def tmux(*commands: Sequence[str]) -> str:
        words = [word for command in commands for word in (*command, ";")]
        server = ("tmux", "-u", "-f", os.devnull, "-S", str(directory / "tmux"))
        return subprocess.check_output((*server, *words), env=ENVIRONMENT, text=True, cwd=directory)

    size, found = ("-x", str(COLUMNS), "-y", str(ROWS)), []
    tmux(("start-server",), ("set", "-g", "exit-empty", "off"), ("set", "-g", "status", "off"))
    try:
        for number, output in enumerate(outputs):
            (directory / f"{number}.out").write_bytes(output + b"\x1b]2;done\a")
            show = f"stty raw -echo; cat {number}.out; exec sleep 600"
            tmux(("new-session", "-d", "-s", f"s{number}", *size, show))
        titles = ("list-panes", "-a", "-F", "#{pane_title}")
        wait_until(lambda: set(tmux(titles).split()) == {"done"}, "tmux has read all output")
        for number in range(len(outputs)):
            pane = ("-p", "-t", f"=s{number}:")
            cursor = ("display", *pane, "#{cursor_x} #{cursor_y}")
            position, _, text = tmux(cursor, ("capture-pane", "-e", *pane)).partition("\n")
            x, y = map(int, position.split())
            found.append({"cursor": [min(x, COLUMNS - 1), y], "rows": _rows(text)})
    finally:
        tmux(("kill-server",))
    return found


def _rows(captured: str) -> list[list[str]]:
    """Returns the cells of each row that are not blank, as `COLUMN TEXT STYLE...`."""
    rows: list[list[str]] = []
    style: dict[str, str] = {}
    for line in captured.split("\n")[:ROWS]:
        rows.append([])
        x = 0
        for codes, text in re.findall(r"\x1b\[([\d;]*)m|(.[\u0300-\u036f]*)", line):
            if not text:
                _apply(style, [int(code or 0) for code in codes.split(";")])
                continue
            if text != " ":
                rows[-1].append(" ".join((str(x), text, *sorted(filter(None, style.values())))))
            x += 2 if unicodedata.east_asian_width(text[0]) in "WF" else 1
    return rows


def _apply(style: dict[str, str], codes: list[int]) -> None:
    while codes:
        code = codes.pop(0)
        layer = "foreground" if code // 10 in (3, 9) else "background"
        if code == 0:
            style.clear()
        elif code in ATTRIBUTES:
            style[ATTRIBUTES[code]] = ATTRIBUTES[code]
        elif code % 10 == 9:
            style[layer] = ""
        elif code % 10 != 8:
            style[layer] = f"{layer}={code % 10 + (8 if code >= 90 else 0)}"
        elif codes.pop(0) == 5:
            style[layer] = f"{layer}={codes.pop(0)}"
        else:
            style[layer] = f"{layer}=#{bytes(codes.pop(0) for _ in range(3)).hex()}"
