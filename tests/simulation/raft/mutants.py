"""Injects bugs into the engine, one at a time, and checks that the tests detect them.

`python tests/simulation/raft/mutants.py [NAME…]` copies the package, applies one mutation, and runs
the unit tests, the scripted scenarios and then random seeds until something fails. If a mutant
survives, the tests miss that bug, so add a scenario. This is the suite `mutants`.
"""
# ruff: noqa: E501 - the places to change are quoted as they are

import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
# From the fastest to the slowest. `more_seeds` runs as many seeds on the unchanged code.
CHECKS = (
    ("pytest", "-xq", "-p", "no:cacheprovider", "tests/unit/store", "tests/simulation/raft"),
    ("tests.simulation.log", "--seeds", "200", "--stop"),
)


@dataclass(frozen=True, slots=True)
class Mutant:
    """An injected bug."""

    name: str
    file: str
    old: str
    new: str


RAFT = "store/raft"
MUTANTS = (
    Mutant(
        "journal is never synced",
        f"{RAFT}/journal.py",
        "        file.write(data)\n        file.sync()\n        self._size +=",
        "        file.write(data)\n        self._size +=",
    ),
    Mutant(
        "every second tick sends before the sync",
        f"{RAFT}/node.py",
        "        self._record_acks(now)\n        self._journal.sync()\n",
        "        self._record_acks(now)\n        self._turns = getattr(self, '_turns', 0) + 1\n"
        "        if self._turns % 2:\n            self._journal.sync()\n",
    ),
    Mutant(
        "term and vote are not persisted",
        f"{RAFT}/node.py",
        "            self._journal.save_state(self.raft.term, self.raft.vote)\n        for",
        "            pass\n        for",
    ),
    Mutant(
        "what a killed process wrote is not synced at the start",
        f"{RAFT}/journal.py",
        "            self._file.sync()\n",
        "",
    ),
    Mutant(
        "a torn record is not truncated",
        f"{RAFT}/journal.py",
        "            disk.truncate(_name(number), end)\n",
        "",
    ),
    Mutant(
        "the directory is not synced after a snapshot",
        f"{RAFT}/snapshot_files.py",
        "        self._disk.sync_directory()\n        self.newest = meta\n",
        "        self.newest = meta\n",
    ),
    Mutant(
        "a snapshot is not synced",
        f"{RAFT}/snapshot_files.py",
        "            file.sync()\n        finally",
        "        finally",
    ),
    Mutant(
        "the log does not restart where it contradicts the snapshot",
        f"{RAFT}/recovery.py",
        "    if snapshots.matches_log(log, newest.index, newest.term):\n        log.compact(log.base_index",
        "    if log.term_at(newest.index) is not None:\n        log.compact(log.base_index",
    ),
    Mutant(
        "append always truncates",
        f"{RAFT}/replication.py",
        "        if log.term_at(entry.index) != entry.term:\n            return position",
        "        return 0 if entry.index > 0 else position",
    ),
    Mutant(
        "append truncates committed entries",
        f"{RAFT}/replication.py",
        "    known = _already_known(log, append)\n    fresh = append.entries[known:]",
        "    known = 0\n    fresh = append.entries[known:]",
    ),
    Mutant(
        "commit up to the own last entry",
        f"{RAFT}/replication.py",
        "min(append.commit, confirmed)",
        "min(append.commit, max(log.last_index, confirmed))",
    ),
    Mutant(
        "the term of the previous entry is not checked",
        f"{RAFT}/replication.py",
        "    if term != append.previous_term:\n",
        "    if term is None:\n",
    ),
    Mutant(
        "entries of older terms are committed by counting",
        f"{RAFT}/replication.py",
        "    if index <= raft.commit or log.term_at(index) != raft.term:\n",
        "    if index <= raft.commit:\n",
    ),
    Mutant(
        "the leader counts what it has not synced",
        f"{RAFT}/node.py",
        "replication.advance_commit(self.raft, self.log, self.durable)",
        "replication.advance_commit(self.raft, self.log, self.log.last_index)",
    ),
    Mutant(
        "responses of older terms count",
        f"{RAFT}/node.py",
        "                self._outbox.append(elections.stale_term_response(self.raft, sender))\n            return\n",
        "                self._outbox.append(elections.stale_term_response(self.raft, sender))\n                return\n            if not isinstance(message, AppendAnswer):\n                return\n",
    ),
    Mutant(
        "a successful append moves the next index back",
        f"{RAFT}/replication.py",
        "max(before.next, match + 1)",
        "match + 1",
    ),
    Mutant(
        "an older snapshot is installed",
        f"{RAFT}/snapshots.py",
        "    if chunk.index <= raft.commit:\n",
        "    if chunk.index < 0:\n",
    ),
    Mutant(
        "an installed snapshot drops what follows it",
        f"{RAFT}/node.py",
        "        if snapshots.matches_log(self.log, meta.index, meta.term):\n",
        "        if meta.index < 0:\n",
    ),
    Mutant(
        "chunks of two snapshots are mixed",
        f"{RAFT}/snapshots.py",
        "    return incoming.offset if same else 0\n",
        "    return incoming.offset\n",
    ),
    Mutant(
        "a received snapshot is not checked",
        f"{RAFT}/snapshot_files.py",
        "    if hashlib.sha256(body).digest() != data[-_DIGEST_BYTES:]:\n        return None\n",
        "",
    ),
    Mutant(
        "a vote for a log that is behind",
        f"{RAFT}/elections.py",
        "    if (request.last_term, request.last_index) < (log.last_term, log.last_index):\n        return False\n",
        "",
    ),
    Mutant("two votes in a term", f"{RAFT}/elections.py", " and raft.vote in (None, sender)", ""),
    Mutant(
        "learners make a quorum",
        f"{RAFT}/members.py",
        "        return sum(voter in present for voter in self.voters) >= self.quorum\n",
        "        return len(set(present)) >= self.quorum\n",
    ),
    Mutant(
        "a quorum is half",
        f"{RAFT}/members.py",
        "        return len(self.voters) // 2 + 1\n",
        "        return (len(self.voters) + 1) // 2\n",
    ),
    Mutant(
        "no pre-vote",
        f"{RAFT}/elections.py",
        "    return start_pre_vote(raft, log, now, rand)\n",
        "    return start_election(raft, log, now, rand, transfer=False)\n",
    ),
    Mutant(
        "no leader stickiness",
        f"{RAFT}/elections.py",
        "    if has_active_leader(raft, now) and not request.transfer:\n        return _deny(raft, sender, request)\n",
        "",
    ),
    Mutant(
        "a leader never steps down",
        f"{RAFT}/elections.py",
        "    if left or not configuration.has_quorum(_assumed_active(raft, now)):\n",
        "    if left:\n",
    ),
    Mutant(
        "a read without proof of leadership",
        f"{RAFT}/replication.py",
        "    return _quorum_value(log.configuration, acked_rounds)\n",
        "    return raft.role.round\n",
    ),
    Mutant(
        "a read counts earlier responses",
        f"{RAFT}/pending.py",
        "if r.round <= round_ and",
        "if r.round <= round_ + 3 and",
    ),
    Mutant(
        "a read before the leader knows what is committed",
        f"{RAFT}/replication.py",
        "    return isinstance(raft.role, Leader) and raft.commit >= raft.role.noop_index\n",
        "    return isinstance(raft.role, Leader)\n",
    ),
    Mutant(
        "two concurrent membership changes",
        f"{RAFT}/node.py",
        "            settled=settled and replication.has_committed_in_term(self.raft),\n",
        "            settled=True,\n",
    ),
    Mutant(
        "a member counts before it has caught up",
        f"{RAFT}/members.py",
        "            if request.node_id not in ready.caught_up or request.node_id not in ready.present:\n",
        "            if not request.node_id:\n",
    ),
    Mutant(
        "truncation leaves the members as they were",
        f"{RAFT}/entries.py",
        "        while len(self._configurations) > 1 and self._configurations[-1][0] >= first:\n            self._configurations.pop()\n",
        "",
    ),
    Mutant(
        "a removed member may return",
        f"{RAFT}/trust.py",
        "    if hello.node_id in known.removed:\n",
        "    if not hello.node_id:\n",
    ),
    Mutant(
        "an uncommitted removal already counts",
        f"{RAFT}/trust.py",
        "        committed = log.configuration_at(raft.commit)\n",
        "        committed = newest\n",
    ),
    Mutant(
        "a member with an uncommitted removal never campaigns",
        f"{RAFT}/elections.py",
        "not log.may_be_voter(raft.me, raft.commit)",
        "raft.me not in log.configuration.voters",
    ),
    Mutant(
        "a wiped disk is not noticed",
        f"{RAFT}/trust.py",
        "    if hello.node_id in known.voters and hello.last_index == 0:\n",
        "    if not hello.node_id:\n",
    ),
    Mutant(
        "an older journal is not noticed",
        f"{RAFT}/trust.py",
        "    if hello.term < ack.term or hello.last_index < ack.index:\n",
        "    if not hello.node_id:\n",
    ),
    Mutant(
        "a hello is checked against the state at its arrival",
        f"{RAFT}/trust.py",
        "(_data_loss(hello, before), True)",
        "(_data_loss(hello, now), True)",
    ),
    Mutant(
        "an older connection replaces a newer one",
        f"{RAFT}/transport.py",
        "if existing is not None and existing.began_at > connection.began_at:",
        "if existing is None and connection.began_at < 0:",
    ),
    Mutant(
        "a replaced connection counts as a lost peer",
        f"{RAFT}/transport.py",
        "is_replaced=rejection is None",
        "is_replaced=False",
    ),
    Mutant(
        "a single rejection is trusted",
        f"{RAFT}/transport.py",
        "        if refused.fatal and self._rejected_by != peer:\n",
        "        if refused.fatal and self._rejected_by == peer:\n",
    ),
    Mutant(
        "a rejected member continues with the others",
        f"{RAFT}/transport.py",
        "return peer == self._rejected_by if self._rejected_by else peer != self._me",
        "return peer != self._me",
    ),
    Mutant(
        "delayed members get no longer timeout",
        f"{RAFT}/scheduling_delay.py",
        "    return min(max(delay / TOLERATED_DELAY, 1.0), MULTIPLIER_MAX)\n",
        "    return 1.0\n",
    ),
    Mutant(
        "a single pause extends the timeout",
        f"{RAFT}/scheduling_delay.py",
        "IGNORED_OUTLIERS = 2\n",
        "IGNORED_OUTLIERS = 0\n",
    ),
    Mutant(
        "a late vote does not count",
        f"{RAFT}/elections.py",
        "    if not response.granted or not role.votes:\n",
        "    if response.sought:\n",
    ),
    Mutant(
        "a member that is always delayed never times out a peer",
        f"{RAFT}/elections.py",
        "    if now - raft.resumed_at < 2 * raft.timing.election_max:\n        return raft\n",
        "",
    ),
    Mutant(
        "unknown peers are obeyed",
        f"{RAFT}/node.py",
        "        if sender not in self._accepted_peers or not trust.is_trusted(\n",
        "        if not trust.is_trusted(\n",
    ),
    Mutant(
        "a proposal is answered with another's outcome",
        f"{RAFT}/pending.py",
        "            if proposal.term == term:\n",
        "            if term:\n",
    ),
    Mutant(
        "a leader without responses delays the election",
        f"{RAFT}/replication.py",
        "timing.pause_after < now - known.unanswered_since",
        "now < now - known.unanswered_since",
    ),
    Mutant(
        "a split vote waits for the full timeout",
        f"{RAFT}/elections.py",
        "raft.deadline if role.pre else min(raft.deadline, _short_deadline(raft, now, rand))",
        "raft.deadline",
    ),
    Mutant(
        "a partitioned leader trusts its connections",
        f"{RAFT}/node.py",
        "            self.silent = self.raft.connected - elections.recently_active(before, now)\n",
        "            self.silent = frozenset()\n",
    ),
    Mutant(
        "idempotency keys are not stored",
        "store/idempotency.py",
        "        outcome = self._outcomes.get(message.key)\n",
        "        outcome = None\n",
    ),
    Mutant(
        "idempotency keys are not in the snapshot",
        "store/idempotency.py",
        "        head.outcomes.add(key=key, outcome=outcome)\n",
        "        pass\n",
    ),
    Mutant(
        "a command of a newer set is applied",
        "store/idempotency.py",
        "        if message.version > self._version:\n",
        "        if message.version > self._version + 9:\n",
    ),
    Mutant(
        "a snapshot does not say what it needs",
        "store/idempotency.py",
        "        self.applied_version = max(self.applied_version, message.version)\n",
        "",
    ),
    Mutant(
        "new commands wait for nobody",
        f"{RAFT}/node.py",
        "        return min((self._versions.get(node_id, 1)",
        "        return max((self._versions.get(node_id, 1)",
    ),
)


def main(names: list[str]) -> int:
    """Tests all mutants, or those whose name contains one of `names`."""
    # These tests include test_mutants.py, which finds a mutation that no longer matches.
    if failure := first_failure(CHECKS[0], dict(os.environ)):
        print(f"{failure} fails without a mutation, so it would kill every mutant")
        return 1
    chosen = [m for m in MUTANTS if not names or any(n in m.name for n in names)]
    survivors = []
    for mutant in chosen:
        began = time.monotonic()
        verdict = _try(mutant)
        print(f"{mutant.name:60} {verdict} ({time.monotonic() - began:.0f} s)", flush=True)
        if verdict == "SURVIVED":
            survivors.append(mutant.name)
    print(f"{len(chosen) - len(survivors)} of {len(chosen)} mutants killed")
    return 1 if survivors else 0


def _try(mutant: Mutant) -> str:
    with tempfile.TemporaryDirectory() as directory:
        package = Path(directory) / "warren"
        shutil.copytree(ROOT / "agent/warren", package)
        file = package / mutant.file
        file.write_text(file.read_text().replace(mutant.old, mutant.new))
        for check in CHECKS:
            if failure := first_failure(check, {**os.environ, "PYTHONPATH": directory}):
                return f"killed by {failure}"
    return "SURVIVED"


def first_failure(check: tuple[str, ...], environment: dict[str, str]) -> str:
    """Runs a module, and returns the test or seed that failed, or "" if none did."""
    command = [sys.executable, "-m", *check]
    done = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True)
    if done.returncode == 0:
        return ""
    for line in done.stdout.splitlines():
        if re.match(r"FAILED |seed \d", line):
            return line.split(" - ")[0].rpartition("::")[2][:70]
    # A syntax error or a missing module would otherwise kill every mutant.
    raise RuntimeError(f"{check[0]} ended without a failed test:\n{done.stdout}{done.stderr}")


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
