"""Records changes to Warren's nftables rules on fleet hosts with `nft monitor`."""

import subprocess
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path

WATCH = "stdbuf -oL nft monitor & watching=$!; cat > /dev/null; sleep 0.2; kill $watching"
"""The monitor command. It runs until shortly after stdin closes, so that no earlier change is
missed.
"""


@contextmanager
def rules_watched(names: Iterable[str], ssh_config: Path) -> Iterator[Mapping[str, list[str]]]:
    """Yields the rule changes during the block, by host. Hosts without changes are omitted.

    The mapping is filled only when the block exits.
    """
    changes: dict[str, list[str]] = {}
    with ExitStack() as stack:
        watches = {name: stack.enter_context(_watch(name, ssh_config)) for name in names}
        yield changes
        for name, watch in watches.items():
            told, _ = watch.communicate()
            lines = [line for line in told.splitlines() if " ip warren" in line]
            assert watch.returncode == 0, f"nft monitor on {name} ended early, after {lines}"
            if lines:
                changes[name] = lines


@contextmanager
def _watch(name: str, ssh_config: Path) -> Iterator[subprocess.Popen[str]]:
    watch = subprocess.Popen(
        ["ssh", "-F", str(ssh_config), name, WATCH],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )
    try:
        yield watch
    finally:
        if watch.poll() is None:
            watch.kill()
            watch.wait()
