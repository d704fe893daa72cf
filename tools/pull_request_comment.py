#!/usr/bin/env python3
"""Posts a plan as a comment on a pull request, or updates the comment of an earlier run.

Usage: pull_request_comment.py PLAN_FILE EXIT_CODE. `deploy-action` calls it with the environment of
action.yml. A hidden mark identifies the comment, because all workflows comment as the same user.
"""

import hashlib
import itertools
import json
import os
import re
import sys
import urllib.request
from collections.abc import Iterator
from http import HTTPStatus
from pathlib import Path
from typing import Any
from urllib.error import HTTPError, URLError

from warren.cli.output import terminal
from warren.client import contexts

PLAN_BYTES_MAX = 60_000
"""GitHub refuses a comment of more than 65,536 characters."""
EXPOSURE = "exposure: "
PAGE_SIZE = 100
TIMEOUT_SECONDS = 30


def main(plan_file: str, exit_code: str) -> None:
    """Create or update the comment for this cluster, file and owner."""
    context, file = contexts.load(os.environ["WARREN_CONTEXT"]), os.environ["FILE"]
    identity = [context.cluster, sorted(context.endpoints), file, os.environ.get("OWNER", "")]
    digest = hashlib.sha256(json.dumps(identity).encode()).hexdigest()[:16]
    mark = f"<!-- warren-plan {digest} -->\n"
    title = "Warren plan for" if exit_code == "0" else "Warren rejected"
    heading = f"**{title} {code_span(file)} on {code_span(context.cluster)}**"
    comment = {"body": f"{mark}{heading}\n\n{sections(Path(plan_file).read_bytes())}"}

    issues = f"/repos/{os.environ['GITHUB_REPOSITORY']}/issues"
    comments = f"{issues}/{os.environ['PULL_REQUEST']}/comments"
    marked = (each for each in pages(comments) if each["body"].startswith(mark))
    if earlier := next((each for each in marked if is_own(each)), None):
        request("PATCH", f"{issues}/comments/{earlier['id']}", comment)
    else:
        request("POST", comments, comment)


def code_span(text: str) -> str:
    """Return inline code that the text cannot end."""
    fence = "`" * (max(map(len, re.findall("`+", text)), default=0) + 1)
    padding = " " if "`" in text else ""
    return f"{fence}{padding}{terminal.one_line(text)}{padding}{fence}"


def sections(plan: bytes) -> str:
    """Return the plan, with its exposure first."""
    lines = plan.decode(errors="replace").splitlines()
    exposure = [line.removeprefix(EXPOSURE) for line in lines if line.startswith(EXPOSURE)]
    first = (
        f"Exposure:\n\n{code_block(exposure, PLAN_BYTES_MAX // 2)}\nPlan:\n\n" if exposure else ""
    )
    rest = [line for line in lines if not line.startswith(EXPOSURE)]
    return first + code_block(rest, PLAN_BYTES_MAX - len(first.encode()))


def code_block(lines: list[str], bytes_max: int) -> str:
    """Return an indented code block, which unlike a fenced one has no end that text can imitate."""
    block = "".join(f"    {line}\n" for line in lines).encode()
    if len(block) <= bytes_max:
        return block.decode()
    kept = block[:bytes_max].decode(errors="ignore")
    return f"{kept}\n\nThe plan is truncated. The job log has the full plan.\n"


def pages(path: str) -> Iterator[Any]:
    """Yield the items of all pages of a list."""
    for page in itertools.count(1):
        items = request("GET", f"{path}?per_page={PAGE_SIZE}&page={page}")
        yield from items
        if len(items) < PAGE_SIZE:
            return


def is_own(comment: Any) -> bool:
    """Return whether the token's user wrote the comment, since anybody can copy the mark."""
    try:
        return bool(comment["user"]["login"] == request("GET", "/user")["login"])
    except HTTPError as error:
        if error.code != HTTPStatus.FORBIDDEN:
            raise
        return bool(comment["user"]["type"] == "Bot")  # The token of a workflow or app has no user.


def request(method: str, path: str, data: object = None) -> Any:
    """Call GitHub's REST API."""
    call = urllib.request.Request(
        os.environ["GITHUB_API_URL"] + path,
        method=method,
        data=None if data is None else json.dumps(data).encode(),
        headers={
            "Accept": "application/vnd.github+json",
            "Authorization": f"Bearer {os.environ['GH_TOKEN']}",
            "Content-Type": "application/json",
        },
    )
    with urllib.request.urlopen(call, timeout=TIMEOUT_SECONDS) as response:
        return json.load(response)


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except HTTPError as error:
        hint = "the job needs the permission pull-requests: write"
        denied = error.code in (HTTPStatus.FORBIDDEN, HTTPStatus.NOT_FOUND)
        sys.exit(f"cannot comment on the pull request: {error}{f'; {hint}' if denied else ''}")
    except (URLError, TimeoutError) as error:
        sys.exit(f"cannot comment on the pull request: {error}")
