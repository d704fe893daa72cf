"""Reads the URLs at which clients reach services."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from warren.model.views import ServiceView
from warren.reports import url_reports

if TYPE_CHECKING:
    from warren.client import Client


def read(client: "Client", views: Sequence[ServiceView]) -> list[dict[str, Any]]:
    """Returns the URLs of the services, in the form of `reports/url_reports.py`."""
    if not any(view.service.spec.ports for view in views):  # A route needs a port too.
        return []
    return url_reports.of_services(views, client.list_routes(), client.list_nodes())
