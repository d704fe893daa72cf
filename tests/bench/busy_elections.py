"""Measures elections under load: `python -m tests.bench.busy_elections [--load 60] [--seconds
120]`.

Three members run as processes on loopback, and a client writes through the leader. The leader is
killed on an idle host, then busy loops saturate the CPUs, and afterwards the leader is killed
again. The goals are a stable leader under load and failover within a second when idle.
"""

import argparse
import itertools
import os
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.bench import figures
from tests.contract.support.log_process import Member
from tests.contract.support.raft_members import a_pki

PORT = 21845


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--load", type=int, default=60, help="number of busy loops")
    parser.add_argument("--seconds", type=float, default=120.0, help="duration of the load")
    parser.add_argument("--nicer", type=int, default=0, help="added niceness of the loops")
    parser.add_argument(
        "--kills", type=int, default=10, help="leader kills before and after the load"
    )
    parser.add_argument("--rest", type=float, default=40.0, help="seconds between load and kills")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        members = grow(Path(name))
        try:
            print(f"load average of the host at the beginning: {os.getloadavg()[0]:.1f}")
            fail_over("calm", members, options.kills)
            endure(members, options.load, options.seconds, options.nicer)
            time.sleep(options.rest)
            fail_over("calm again", members, options.kills)
        finally:
            for member in members:
                if member.process is not None:
                    member.kill()


def grow(directory: Path) -> list[Member]:
    """Starts one member and adds two more."""
    pki = a_pki(directory / "pki")
    members = [Member(directory, number, PORT) for number in (1, 2, 3)]
    for member in members:
        pki.files(f"n{member.number}")
    for member in members:
        member.start()
    first = wait_leader(members)
    for number in (2, 3):
        answer = first.ask({"do": "add", "number": number, "port": PORT}, timeout=15)
        assert answer is not None
        assert not answer.keys() & {"refused", "unknown"}, answer
    return members


def fail_over(when: str, members: list[Member], kills: int) -> None:
    """Kills the leader repeatedly, and prints how long no write was accepted."""
    gaps = []
    for _ in range(kills):
        time.sleep(1.0)
        victim = wait_leader(members)
        others = [member for member in members if member is not victim]
        began = time.monotonic()
        victim.kill()
        while not any(write(member) for member in others):
            time.sleep(0.002)
        gaps.append(time.monotonic() - began)
        victim.start()
        wait_all(members)
    gaps.sort()
    if gaps:
        median = gaps[len(gaps) // 2]
        show(f"{when}: leader killed {kills} times", f"median {median:.2f}, worst {gaps[-1]:.2f} s")


def endure(members: list[Member], load: int, seconds: float, nicer: int) -> None:
    """Writes continuously while busy loops compete with the members."""
    term = newest_term(members)
    asked = members[0]
    with busy(load, nicer):
        began = time.monotonic()
        written = [began]
        while time.monotonic() - began < seconds:
            if write(asked):
                written.append(time.monotonic())
            else:
                asked = members[(members.index(asked) + 1) % len(members)]
            time.sleep(0.02)
        written.append(time.monotonic())
        average = os.getloadavg()[0]
    gaps = [after - before for before, after in itertools.pairwise(written)]
    show(f"{load} busy loops for {seconds:.0f} s", f"load average {average:.0f} at the end")
    elections = newest_term(members) - term
    show("  elections", str(elections))
    show("  sequential writes", f"{len(gaps) - 1}, longest gap {max(gaps):.1f} s")
    figures.offer("elections in 90 s beside 60 busy loops", elections)
    figures.offer("… longest time without a write", max(gaps))


@contextmanager
def busy(count: int, nicer: int) -> Iterator[None]:
    """Runs busy loops during the block."""
    loop = ["nice", "-n", str(nicer), "sh", "-c", "while :; do :; done"]
    loops = [subprocess.Popen(loop) for _ in range(count)]
    try:
        yield
    finally:
        for each in loops:
            each.kill()
        for each in loops:
            each.wait()


def write(member: Member) -> bool:
    """Returns True if this member accepted a write."""
    answer = member.ask({"do": "write", "key": "k", "value": "v"}, timeout=3.0)
    return answer is not None and "done" in answer


def newest_term(members: list[Member]) -> int:
    """Returns the highest term that any member knows."""
    answers = [member.ask({"do": "status"}, timeout=10.0) for member in members]
    return max(int(answer["term"]) for answer in answers if answer)


def wait_leader(members: list[Member]) -> Member:
    """Waits for the leader of the highest term and returns it."""
    end = time.monotonic() + 60
    while time.monotonic() < end:
        answers = [(member.ask({"do": "status"}), member) for member in members]
        leaders = [(a["term"], m.number, m) for a, m in answers if a and a["leads"]]
        if leaders:
            return max(leaders)[2]
        time.sleep(0.01)
    raise TimeoutError("no leader was elected")


def wait_all(members: list[Member]) -> None:
    """Waits until the leader is connected to all members."""
    end = time.monotonic() + 60
    while time.monotonic() < end:
        answer = wait_leader(members).ask({"do": "status"})
        if answer and answer["reachable"] == len(members):
            return
        time.sleep(0.02)
    raise TimeoutError("a member is missing")


def show(what: str, measured: str) -> None:
    print(f"{what:44}{measured}", flush=True)


if __name__ == "__main__":
    main()
