"""The option and the messages of the commands that convert a Compose project."""

import argparse
from typing import TYPE_CHECKING

from warren.cli import common

if TYPE_CHECKING:
    from warren.compose.converting import ConvertedProject


def add_socket_option(parser: argparse.ArgumentParser) -> None:
    """Adds `--without-docker-socket`."""
    more = "leave out services that only watch Docker, and run the others without its socket"
    parser.add_argument("--without-docker-socket", action="store_true", help=more)


def report_notes(converted: "ConvertedProject") -> "ConvertedProject":
    """Prints the conversion notes, and raises InvalidInput with all errors if there are any."""
    for line in converted.warning_lines:
        common.print_stderr(line)
    converted.raise_for_errors()
    return converted
