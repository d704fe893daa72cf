"""Creates unique values and searches the hosts for them, to detect leaks."""

import uuid
from concurrent.futures import ThreadPoolExecutor

from tests.harness.shared import HOSTS, on_host


class Marker:
    """A unique value. Searches send it in two halves, because hosts log the commands they run."""

    def __init__(self) -> None:
        self.halves = (uuid.uuid4().hex[:16], uuid.uuid4().hex[:16])
        self.text = "".join(self.halves)
        self.value = self.text.encode()

    def places(self) -> list[str]:
        """Returns every place on any host that contains the value."""
        return places_of(self)


def places_of(*markers: Marker) -> list[str]:
    """Returns the files, journals, process environments and command lines that contain any marker.

    All markers share one search per host, because it reads entire disks.
    """
    search = search_command(*markers)
    with ThreadPoolExecutor(len(HOSTS)) as pool:
        found = pool.map(lambda host: on_host(host, search), HOSTS)
    return sorted("".join(found).splitlines())


def search_command(*markers: Marker) -> str:
    """Returns the shell command that prints the places of the markers on one host."""
    whole = " ".join(f'-e "{one}""{other}"' for one, other in (each.halves for each in markers))
    typed = " ".join(
        f'-e "[{one[0]}]{one[1:]}""{other}"' for one, other in (each.halves for each in markers)
    )
    return (
        f"grep -rlaFs {whole} /etc /home /opt /root /run /srv /tmp /usr/local /var; "
        f'journalctl -a --no-pager | grep -caF {whole} | sed "s/^/journal:/" | grep -v :0; '
        f"cat /proc/[0-9]*/environ 2>/dev/null | grep -caF {whole} "
        '| sed "s/^/environments:/" | grep -v :0; '
        f'ps -eo args | grep -c {typed} | sed "s/^/commands:/" | grep -v :0; true'
    )
