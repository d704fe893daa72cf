"""Tests the dashboard's terminal emulator in Chromium, mostly by comparing it with tmux."""

import os
import re
from collections.abc import AsyncIterator
from pathlib import Path
from random import Random
from typing import Any

import pytest
import pytest_asyncio
from playwright.async_api import Browser, Page, Route
from warren.manager.gateway.dashboard.pages import FILES

from tests.browser import tmux
from tests.browser.tmux import COLUMNS, ROWS

pytestmark = pytest.mark.asyncio(loop_scope="session")

SEEDS = int(os.environ.get("WARREN_TERMINAL_SEEDS", "60"))
LOAD = """async () => {
  Object.assign(window, await import("/terminal-emulator.js"), await import("/terminal-keys.js"));
  const cell = (text, x, style) => [x, text, ...Object.entries(style)
    .filter(([, value]) => value !== null && value !== false)
    .map(([name, value]) => value === true ? name : `${name}=${value}`).sort()].join(" ");
  window.screenOf = ({screen}) => ({
    cursor: [screen.x, screen.y],
    rows: screen.lines.map(({cells, styles}) =>
      cells.flatMap((text, x) => text && text !== " " ? [cell(text, x, styles[x])] : [])),
  });
}"""
SHOW = """([outputs, columns, rows]) => outputs.map(output => {
  const emulator = new Emulator(columns, rows, () => {});
  for (const byte of output) emulator.write(Uint8Array.of(byte.charCodeAt(0)));
  return screenOf(emulator);
})"""
"""The function that writes each output one byte at a time, which splits every sequence."""
RUN = """steps => {
  let replies = "";
  const emulator = new Emulator(10, 3, text => { replies += text; });
  for (const step of steps) {
    if (Array.isArray(step)) emulator.resize(...step);
    else emulator.write(new TextEncoder().encode(step));
  }
  const {history, lines} = emulator.screen;
  return [[...history, "-", ...lines].map(line => line.cells?.join("").trimEnd() ?? line), replies];
}"""
PROGRAMS = {
    "vim": (
        "vim -u NONE -i NONE -N -n -c 'syntax on | set number hlsearch' -s keys code.py",
        b"",
    ),
    "less": ("less code.py", b"  jjkkb/value_7\rnGggq"),
    "top": ("top -n 2 -d 0.1", b""),
    "bash": (
        "bash --norc",
        "echo 漢字 ".encode() + b"long " * 15 + b"\x01\x06\x06\x04c\x05\x02\x7f\rls --color /\r"
        b"\x10\x10\x0cclear\x01#\rexit\r",
    ),
}
VIM_KEYS = "jjdd\x05\x05\x19Onew 漢字\x1b\x06\x02/value_2\rn:split\r\x05\x05\x05\x17jGkkx:qa!\r"


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def page(chrome: Browser) -> AsyncIterator[Page]:
    """Yields an empty page with the emulator's modules. No request leaves the browser."""

    async def serve(route: Route) -> None:
        name = route.request.url.rpartition("/")[2]
        await (route.fulfill(path=FILES / name) if name.endswith(".js") else route.fulfill(body=""))

    page = await chrome.new_page()
    await page.route("**", serve)
    await page.goto("http://localhost/")
    await page.evaluate(LOAD)
    yield page
    await page.close()


async def differences(page: Page, outputs: list[bytes], directory: Path) -> list[Any]:
    """Returns the number, the output and both screens wherever tmux shows something else."""
    texts = [output.decode("latin-1") for output in outputs]
    ours = await page.evaluate(SHOW, [texts, COLUMNS, ROWS])
    compared = zip(outputs, ours, tmux.screens(outputs, directory), strict=True)
    return [(number, *each) for number, each in enumerate(compared) if each[1] != each[2]]


def random_output(seed: int) -> bytes:
    """Returns random text and sequences, except where tmux is known to differ from xterm.

    The two differ in the cursor's column at both ends of a line and after inserting or deleting
    lines, in edits that cut a wide character, and in edits outside the scroll region.
    """
    rng = Random(seed)
    is_wide, top, bottom, output = seed % 3 == 0, 1, ROWS, ""

    def place() -> str:
        return f"\x1b[{rng.randint(top, bottom)};{rng.randint(2, COLUMNS // 2)}H"

    for _ in range(40):
        count = rng.choice(("", 0, 1, 2, 3, 7, 20))
        letters = ("a", "b", " ", "é", "─", *(("漢", "🙂", "e\u0301") if is_wide else ()))
        text = "".join(rng.choices(letters, k=rng.choice((1, 5, 40, 130))))
        colors = (f"38;5;{rng.randrange(256)}", f"48;2;1;{rng.randrange(256)};3", "38:5:99")
        style = rng.choice((*colors, *"0123479", 22, 23, 24, 27, 29, 31, 39, 42, 49, 93, 104))
        if is_wide:
            output += f"\x1b[{style}m{text}" + rng.choice(("", "\r\n"))
            continue
        if rng.random() < 0.1:
            top, bottom = sorted(rng.sample(range(1, ROWS + 1), 2))
            output += f"\x1b[{top};{bottom}r"
        step = rng.choice(
            (
                *(f"\x1b[{count}{final}" for final in "ABCDEFGdPSTX@Z"),
                *(f"\x1b[{count}{final}\r" for final in "LM"),
                *(f"\x1b[{rng.randrange(3)}{final}" for final in "JK"),
                *("\r", "\n", "\t", "\b", "\x1bM", "\x1bD", "\x1bE", "\x1bH", "\x1b[g"),
                f"\x1b7{place()}\x1b[1mx\x1b8",
                f"\x1b[?1049h{text}\x1b[?1049l",
                f"x\x1b[{count}b",
                "\x1b[4hinserted\x1b[4l",
                f"\x1b[?6h\x1b[{count};2Hx\x1b[?6l",
                f"\x1b]0;{text}\a\x1bP{count}ignored\x1b\\",
            )
        )
        output += f"{place()}{step}\x1b[{style}m{text}"
    return output.encode()


async def test_random_output_looks_as_in_tmux(page: Page, tmp_path: Path) -> None:
    outputs = [random_output(seed) for seed in range(SEEDS)]

    assert await differences(page, outputs, tmp_path) == []


@pytest.mark.parametrize("program", PROGRAMS)
async def test_a_program_looks_as_in_tmux(page: Page, tmp_path: Path, program: str) -> None:
    lines = (f'def value_{n}():\treturn "é漢 {"x" * (n * 7 % 50)}"  # {n}\n' for n in range(80))
    (tmp_path / "code.py").write_text("".join(lines))
    (tmp_path / "keys").write_text(VIM_KEYS)
    output = tmux.record(*PROGRAMS[program], tmp_path)
    ends = [found.start() for found in re.finditer(rb"\x1b\[|\r", output)]
    assert len(ends) > 20, output

    moments = [output[:end] for end in ends[:: len(ends) // 12]]

    assert await differences(page, [*moments, output], tmp_path) == []


@pytest.mark.parametrize(
    ("steps", "rows"),
    [
        (["\x1b(0lqk\x1b(Bq"], ["-", "┌─┐q", "", ""]),
        (["漢字\x1b[2Gx"], ["-", " x字", "", ""]),
        (["0123456789\bx\x1b[?7l\r\n0123456789ab"], ["-", "01234567x9", "012345678b", ""]),
        (["a\r\nb\r\nc\r\nd\x1b[?1049h\n\n\n\x1b[?1049l"], ["a", "-", "b", "c", "d"]),
        (["a\r\nb\r\nc\r\nd\x1b[H\x1b[2J\x1b[3J"], ["-", "", "", ""]),
        (["a\r\nb\r\nc", [10, 2], "!"], ["a", "-", "b", "c!"]),
        (["a\r\nb\r\nc\x1b[?1049h", [10, 2], [10, 4], "\x1b[?1049l!"], ["-", "a", "b", "c!", ""]),
        (["abcdef\r\n", [2, 3], [10, 3]], ["-", "abcdef", "", ""]),
        (["e" + "\u0301" * 1000], ["-", "e" + "\u0301" * 15, "", ""]),
        ([f"\x1b[{'1;' * 10**5}mx\x1b]{'y' * 10**5}\x18z"], ["-", "xz", "", ""]),
        (
            [*(f"\x1b[{'9' * 400}{final}" for final in "LMPT@XIZAD"), f"x\x1b[{2**40}b"],
            ["-", "x" * 10, "x", ""],
        ),
    ],
)
async def test_what_tmux_cannot_check(page: Page, steps: list[Any], rows: list[str]) -> None:
    assert await page.evaluate(RUN, steps) == [rows, ""]


async def test_replies_contain_no_text_of_the_program(page: Page) -> None:
    asked = "\x1b]0;evil\a\x1b[21t\x1b]52;c;?\a\x1bP$qevil\x1b\\\x05ab\x1b[6n\x1b[c"

    _, replies = await page.evaluate(RUN, [asked])

    assert replies == "\x1b[1;3R\x1b[?1;2c"


async def test_keys_and_corrections_are_encoded_as_in_xterm(page: Page) -> None:
    cases = {
        "sequenceOf({key: 'ArrowUp'}, {applicationKeys: true})": "\x1bOA",
        "sequenceOf({key: 'ArrowLeft', ctrlKey: true}, {})": "\x1b[1;5D",
        "sequenceOf({key: 'F5', shiftKey: true}, {})": "\x1b[15;2~",
        "sequenceOf({key: '[', ctrlKey: true}, {})": "\x1b",
        "sequenceOf({key: 'b', altKey: true}, {})": "\x1bb",
        "sequenceOf({key: '@', altKey: true, ctrlKey: true}, {})": None,
        r"pasted('a\r\n\x1b[201~\x03', {bracketedPaste: true})": "\x1b[200~a\r[201~\x1b[201~",
        "corrections('teh🙂', 'the')": "\x7f\x7f\x7fhe",
    }

    assert await page.evaluate(f"[{', '.join(cases)}]") == list(cases.values())
