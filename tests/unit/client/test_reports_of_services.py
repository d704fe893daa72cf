"""Tests the service reports that `warren service inspect` and the modules return."""

from typing import Any

from warren.model.security import Security
from warren.model.views import ServiceStatus, ServiceView
from warren.reports import service_reports
from warren.testing.builders import a_service


def shown(**spec: Any) -> dict[str, Any]:
    status = ServiceStatus(desired=1, running=1, up_to_date=1, failing=0, converged=True)
    return service_reports.report(ServiceView(service=a_service(**spec), status=status))


def test_a_hardened_service_reports_its_effective_settings() -> None:
    found = shown(security=Security(hardened=True, no_new_privileges=True))

    assert found["security"]["read_only"] is None
    assert found["hardening"] == {
        "read_only": True,
        "capabilities": {"add": ["NET_BIND_SERVICE"], "drop": ["ALL"]},
        "pids": 2048,
        "tmpfs": ["/run", "/tmp"],
    }


def test_other_services_report_no_hardening() -> None:
    assert "hardening" not in shown()
