"""The `warren-manager` command: loads the configuration and membership, and runs until SIGTERM.

It logs to standard error, one line per event; journald adds the time. It exits with 78 (EX_CONFIG)
if an operator must intervene, and with 1 if a restart may help.
"""

import argparse
import asyncio
import json
import logging
import signal
import sys
from datetime import UTC, datetime
from pathlib import Path

from warren import config as configuration
from warren import crashes, daemon_log
from warren.bootstrap import demotion, node_files, recover
from warren.bootstrap.engines import HostEngines
from warren.bootstrap.node_files import Membership
from warren.config import Config
from warren.crashes import EX_CONFIG as EX_CONFIG
from warren.drivers.host import systemd
from warren.manager.context import ManagerContext
from warren.manager.manager import Manager
from warren.model.errors import FailedPrecondition, Unavailable, WarrenError
from warren.model.nodes import NodeRole
from warren.pki import certificates
from warren.store.audit_file import AuditFile
from warren.store.movable import MovableLog
from warren.store.store import Store
from warren.telemetry import debugging

logger = logging.getLogger("warren.manager")


def main() -> None:
    """Parses the command line and runs the manager."""
    parser = argparse.ArgumentParser(
        prog="warren-manager", description="Run the manager daemon of a Warren cluster."
    )
    parser.add_argument("--config", type=Path, default=configuration.DEFAULT_PATH)
    parser.add_argument(
        "--inspect",
        action="store_true",
        help="print a JSON summary of the log on this host; the daemon must be stopped",
    )
    options = parser.parse_args()
    if options.inspect:
        sys.exit(inspect(options.config))
    with crashes.crash_backoff("manager"):
        sys.exit(run(options.config))


def inspect(config_path: Path) -> int:
    """Prints a summary of the on-disk log without changing it, and returns the exit status."""
    try:
        found = recover.inspect(configuration.load(config_path))
    except WarrenError as error:
        return _config_error(str(error))
    print(json.dumps(recover.report(found), indent=2))
    return 0


def run(config_path: Path) -> int:
    """Runs the manager and returns its exit status."""
    try:
        config = configuration.load(config_path)
        membership = node_files.read_membership(config)
    except WarrenError as error:
        return _config_error(str(error))
    if membership is None:
        return _config_error("this host is not a member of a cluster yet")
    if NodeRole.MANAGER not in membership.roles:
        return _exit_as_worker(config, membership)
    who = f"manager {membership.name}"
    daemon_log.configure(config.log_level, who, log_format=config.log_format)
    try:
        demotion.finish_removal(config)
        _check_clock(config)
        return asyncio.run(_serve(config, membership))
    except WarrenError as error:
        logger.error("%s", error)
        return EX_CONFIG if isinstance(error, FailedPrecondition) else 1


def _exit_as_worker(config: Config, membership: Membership) -> int:
    """Deletes the log of a demoted node, and returns the exit status.

    This is safe because the worker writes its roles only after the leader has signed a certificate
    for them.
    """
    message = f"node {membership.name} is a worker of cluster {membership.cluster}"
    try:
        demotion.remove_log(config, membership)
    except WarrenError as error:
        message = f"{message}; {error}"
    return _config_error(message)


def _check_clock(config: Config) -> None:
    """Rejects a clock that is earlier than the node's certificate, since TLS would then fail."""
    now = datetime.now(UTC)
    since = certificates.valid_since((node_files.pki_path(config) / "node.crt").read_text())
    if now < since:
        raise Unavailable(
            f"this host's clock is wrong: it reads {now:%Y-%m-%d %H:%M:%S} UTC, but the node's "
            f"certificate is valid from {since:%Y-%m-%d %H:%M:%S} UTC; set the clock"
        )


async def _serve(config: Config, membership: Membership) -> int:
    stop = asyncio.Event()
    loop = asyncio.get_running_loop()
    failures: list[str] = []

    def begin_stop() -> None:
        systemd.notify("STOPPING=1")
        stop.set()

    def fail(reason: str) -> None:
        logger.critical("the replicated log has failed: %s", reason)
        failures.append(reason)
        loop.call_soon_threadsafe(stop.set)

    def ready() -> None:
        systemd.notify("READY=1")
        logger.info("serving cluster %s, member %s", membership.cluster, membership.raft_address)

    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, begin_stop)
    log = MovableLog(HostEngines(config, membership, fail), on_failure=fail)
    store = Store(log, AuditFile(config.audit_dir))
    context = ManagerContext(config=config, membership=membership, store=store, log=log)
    async with debugging.serve(config.debug_socket_path("manager")):
        await Manager(context).run(stop, ready)
    logger.info("manager stopped")
    if not failures:
        return 0
    return EX_CONFIG if log.needs_operator else 1


def _config_error(message: str) -> int:
    print(f"warren-manager: {message}", file=sys.stderr)
    return EX_CONFIG
