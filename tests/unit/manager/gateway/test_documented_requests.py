"""Runs the example requests in docs/reference/rest.md with curl, as a reader would."""

import asyncio
import os
import re
from pathlib import Path

from warren.testing.builders import a_spec

from tests.harness.documented import DOCS
from tests.unit.manager.gateway.gateway_kit import Site, a_site

_BLOCK = re.compile(r"^```bash\n(.*?)^```", re.MULTILINE | re.DOTALL)
_CURL = """
curl() {
  command curl --noproxy "*" -sSf --cacert "$CA" -H "Authorization: Bearer $TOKEN" "$@"
}
"""
_LONG_TIMEOUT = 'warren() { command warren --timeout 60 "$@"; }'
"""A shell function that gives the CLI a longer timeout, for busy machines."""
ENDLESS = "curl -N $WARREN/events"


def requests_in_page() -> tuple[str, list[str]]:
    """Returns the block that fetches the token and the certificate, and the lines of all other
    blocks.
    """
    first, *others = _BLOCK.findall((DOCS / "reference/rest.md").read_text())
    return first, [line for block in others for line in block.splitlines() if line]


async def bash(site: Site, directory: Path, script: str) -> tuple[int, str]:
    """Runs the script as root on the manager, and returns its exit code and output."""
    socket = site.manager.context.config.socket_path
    process = await asyncio.create_subprocess_exec(
        "bash",
        "-ec",
        script,
        cwd=directory,
        env={
            "PATH": os.environ["PATH"],
            "WARREN_ENDPOINTS": f"unix:{socket}",
            "WARREN_CONFIG_DIR": str(directory),
            "CA": "warren-ca.pem",
        },
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
    )
    output, _ = await process.communicate()
    return process.returncode or 0, output.decode()


async def test_the_documented_requests_succeed(tmp_path: Path) -> None:
    first, lines = requests_in_page()
    first = re.sub(r"https://\S+?:7442", "$BASE", first).replace("--role viewer", "--role operator")
    async with a_site() as site:
        await site.apply(a_spec())
        begin = f"{_LONG_TIMEOUT}\nBASE={site.base}\n{first}"
        code, output = await bash(site, tmp_path, begin)
        assert code == 0, output
        token = (await site.token("operator", "operator")).removeprefix("Bearer ")
        known = f"{_CURL}\nTOKEN={token}\nWARREN={site.base}/api/v1\n"

        failed = {}
        for place, line in enumerate(lines):
            if line != ENDLESS:
                # Any line may need a rollout to pause, and a rollout without nodes finishes
                # quickly.
                await site.apply(a_spec(image=f"nginx:{place}"))
                code, output = await bash(site, tmp_path, known + line)
                if code:
                    failed[line] = output

    assert failed == {}
