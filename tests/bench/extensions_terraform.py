"""Times `tofu plan` of 100 unchanged services: `python -m tests.bench.extensions_terraform`.

It runs one real manager without workers, and needs `go` and `tofu` in PATH. The first run also
compiles the provider, which takes minutes.
"""

import os
import statistics
import tempfile
import time
from pathlib import Path

from tests.bench import targets
from tests.bench.processes import Process
from tests.contract.support.manager_processes import form_cluster, hosts
from tests.terraform.gateway import Gateway
from tests.terraform.tofu import Tofu, install_provider

ROUNDS = 3
SERVICES = """
resource "warren_service" "web" {
  count = 100
  name  = "web${count.index}"
  wait  = false
  manifest = {
    image             = "registry.example/web:1"
    replicas          = 2
    env               = { LOG_LEVEL = "info" }
    ports             = [{ target = 8080 }]
    resources         = { limits = { memory = "512M" } }
    stop_grace_period = "60s"
  }
}
"""


def main() -> None:
    with tempfile.TemporaryDirectory() as name, hosts(Path(name), 1) as made:
        host = form_cluster(made)
        with host.client() as client:
            gateway = Gateway.enable(client, [host.address], host.config.state_dir / "pki/ca.crt")
            variables = gateway.variables()
        tofu = Tofu(Path(name, "work"), install_provider(Path(name, "mirror")), variables)
        tofu.write(SERVICES)
        created = _seconds(tofu, "apply", "-auto-approve")
        assert host.process is not None
        manager = Process(pid=host.process.pid)
        before = _cpu_seconds(manager)
        # With this flag, a plan that has changes fails.
        planned = [_seconds(tofu, "plan", "-detailed-exitcode") for _ in range(ROUNDS)]
        used = (_cpu_seconds(manager) - before) / ROUNDS
    targets.report("tofu apply of 100 new services, without waiting", created, None, "s")
    targets.report("tofu plan of 100 unchanged services", statistics.median(planned), 5, "s")
    targets.report("CPU time of that plan in tofu, the provider and the manager", used, None, "s")
    print()


def _cpu_seconds(manager: Process) -> float:
    finished = os.times()
    return finished.children_user + finished.children_system + manager.seconds


def _seconds(tofu: Tofu, *arguments: str) -> float:
    begun = time.monotonic()
    tofu.succeed(*arguments)
    return time.monotonic() - begun


if __name__ == "__main__":
    main()
