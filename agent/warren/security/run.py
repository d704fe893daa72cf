"""Runs a security check from start to end, for the CLI and for the module."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from warren import files
from warren.client import Client
from warren.core.security import checks, cluster_rules, host_rules, isolation, reports
from warren.core.security.checks import NotRun, Result
from warren.core.security.facts import ClusterFacts, HostFacts
from warren.core.security.reports import Baseline, Report
from warren.model import manifest
from warren.model.errors import InvalidInput
from warren.security import api_probe, baselines, formats, page

HostResults = Mapping[str, Mapping[str, Any]]
"""The registered result of `warren_security_facts` by host. It is empty for a host that was left
out.
"""
_FORMATS = {
    ".html": page.to_html,
    ".json": lambda report: json.dumps(formats.to_data(report), indent=2) + "\n",
    ".txt": formats.to_text,
}
_HOST_CHECKS = checks.needing(*checks.HOST_SOURCES)


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """The user's options."""

    fail_on: str = "high"
    baseline: Path | None = None
    write_baseline: Path | None = None
    reports: Sequence[Path] = ()
    isolation: bool = False


def prepare(request: Request) -> Baseline:
    """Validates the request before anything is checked or written, and returns the baseline."""
    if request.fail_on not in reports.FAIL_ON:
        raise InvalidInput(f"must be one of {', '.join(reports.FAIL_ON)}", path="fail_on")
    for path in request.reports:
        if path.suffix.lower() not in _FORMATS:
            raise InvalidInput("a report's name must end with .html, .json or .txt", path=str(path))
        if path in (request.baseline, request.write_baseline):
            raise InvalidInput("cannot be both the baseline and a report", path=str(path))
    target = request.write_baseline
    for path in filter(None, (*request.reports, target)):
        if not path.parent.is_dir() or (path.exists() and not path.is_file()):
            raise InvalidInput("must be a file in a directory that exists", path=str(path))
    earlier = baselines.read(target) if target and target.exists() else {}
    if request.baseline is None or request.baseline == target:
        return earlier
    return {**earlier, **baselines.read(request.baseline)}


def probe_api(client: Client, facts: ClusterFacts) -> tuple[Result, ...]:
    """Runs the isolation test that needs no access to the hosts."""
    return tuple(api_probe.run(client.connection, facts.cluster)) if facts.cluster else ()


def evaluate(
    request: Request,
    baseline: Baseline,
    facts: ClusterFacts,
    probed: Sequence[Result] = (),
    hosts: HostResults | None = None,
) -> Report:
    """Returns the report. With `write_baseline`, it accepts all findings."""
    results = [*cluster_rules.evaluate(facts), *probed]
    read: dict[str, HostFacts] = {}
    if hosts is None:
        results.append(NotRun(checks=_HOST_CHECKS, reason="they need SSH; run audit.yml"))
    else:
        results.extend(_host_results(hosts, facts, read))
    if request.isolation and hosts is not None:
        outcomes = (probe for host in read.values() for probe in host.probes)
        results.extend(isolation.evaluate(facts, outcomes))
    results.extend(_missing_isolation_tests(request, facts, has_hosts=hosts is not None))
    name = facts.cluster.spec.name if facts.cluster else ""
    report = reports.build(name, facts.now, results, baseline, request.fail_on)
    return replace(report, baseline=report.next_baseline()) if request.write_baseline else report


def write(request: Request, report: Report) -> None:
    """Writes the reports and the baseline. Only its owner can read a report."""
    for path in request.reports:
        _write(path, _FORMATS[path.suffix.lower()](report), 0o600)
    if request.write_baseline:
        _write(request.write_baseline, baselines.text_of(report.baseline), 0o644)


def _write(path: Path, text: str, mode: int) -> None:
    try:
        files.write_atomic(path.resolve(), text.encode(errors="replace"), mode=mode, durable=False)
    except OSError as error:
        raise InvalidInput(f"cannot be written: {error.strerror}", path=str(path)) from None


def _host_results(
    hosts: HostResults, facts: ClusterFacts, read: dict[str, HostFacts]
) -> Iterator[Result]:
    """Yields the results of each host, and adds the facts that it has returned to `read`."""
    for name, result in hosts.items():
        found = _facts_of(result, facts)
        if isinstance(found, HostFacts):
            read[name] = found
            yield from host_rules.evaluate(name, found, facts.now)
        else:
            yield NotRun(
                checks=_HOST_CHECKS, object=f"host {name}", reason=found, error=bool(result)
            )
    known = {*hosts, *(host.node for host in read.values())}
    for node in facts.nodes:
        if node.spec.name not in known:
            reason = "no host that was audited is this node"
            yield NotRun(checks=_HOST_CHECKS, object=f"host {node.spec.name}", reason=reason)


def _facts_of(result: Mapping[str, Any], facts: ClusterFacts) -> HostFacts | str:
    """Returns a host's facts, or the reason why there are none."""
    if not result:
        return "the host was not in the play"
    if "security" not in result:
        problem = "the host is unreachable" if result.get("unreachable") else "the module failed"
        return f"{problem}: {' '.join(str(result.get('msg', '')).split())}"
    try:
        host, _ = manifest.parse(HostFacts, result["security"], "security")
    except InvalidInput as error:
        return f"the host returned invalid facts: {error}"
    if facts.cluster and host.cluster_id not in ("", facts.cluster.id):
        return f"the host is in another cluster than {facts.cluster.spec.name}; check the context"
    return host


def _missing_isolation_tests(
    request: Request, facts: ClusterFacts, *, has_hosts: bool
) -> Iterator[NotRun]:
    every, in_tasks = checks.needing(*checks.ISOLATION_SOURCES), checks.needing("task_probes")
    if not request.isolation:
        yield NotRun(checks=every, reason="isolation tests run only on request")
    elif facts.cluster is None:
        yield NotRun(checks=every, reason=facts.errors["cluster"], error=True)
    elif not has_hosts:
        yield NotRun(checks=in_tasks, reason="they need SSH; run audit.yml -e audit_isolation=yes")
    elif reason := facts.errors.get("services") or facts.errors.get("nodes"):
        yield NotRun(checks=in_tasks, reason=reason, error=True)
