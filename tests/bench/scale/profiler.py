"""Profiles managers with py-spy, and summarizes where the leader spent its time."""

import re
import signal
import subprocess
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.bench.scale import processes
from tests.contract.support.manager_processes import Host

_OPTIONS = ("--nonblocking", "--gil", "--function", "--rate", "50", "--format", "raw")
_FRAME = re.compile(r"(\S+) \((?:[^()]*/)?([^/()]+)\.py[^()]*\)")
_SHOWN = 15


@dataclass(frozen=True, slots=True, kw_only=True)
class Profiler:
    """Writes one file of collapsed stacks per step and manager, as input for a flame graph."""

    py_spy: Path
    directory: Path

    @contextmanager
    def recording(self, step: str, managers: Iterable[Host]) -> Iterator[None]:
        recorders = [self._start(step, host) for host in managers]
        try:
            yield
        finally:
            for recorder in recorders:
                recorder.send_signal(signal.SIGINT)
            for recorder in recorders:
                try:
                    recorder.wait(10)
                except subprocess.TimeoutExpired:
                    recorder.kill()
                    recorder.wait()

    def summary(self, step: str, host: Host) -> str:
        """Lists the functions with the most samples, with and without the functions they call."""
        path = self._path(step, host)
        total: Counter[str] = Counter()
        own: Counter[str] = Counter()
        for line in path.read_text().splitlines() if path.exists() else ():
            stack, _, count = line.rpartition(" ")
            frames = stack.split(";")
            own[_name(frames[-1])] += int(count)
            in_warren = {_name(frame) for frame in frames if "warren/" in frame}
            total.update(dict.fromkeys(in_warren - {"main.main"}, int(count)))
        samples = own.total()
        if not samples:
            return "py-spy recorded no samples"

        def shares(counts: Counter[str]) -> str:
            return ", ".join(f"{name} {n / samples:.0%}" for name, n in counts.most_common(_SHOWN))

        return f"{samples} samples in {path}\ntotal: {shares(total)}\nown: {shares(own)}"

    def _start(self, step: str, host: Host) -> subprocess.Popen[bytes]:
        target = ("--output", str(self._path(step, host)), "--pid", str(processes.pid_of(host)))
        command = (str(self.py_spy), "record", *_OPTIONS, *target)
        return subprocess.Popen(command, stdout=subprocess.DEVNULL)

    def _path(self, step: str, host: Host) -> Path:
        return self.directory / f"{step}-{host.name}.stacks"


def _name(frame: str) -> str:
    found = _FRAME.fullmatch(frame)
    return f"{found[2]}.{found[1]}" if found else frame
