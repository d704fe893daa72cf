"""Reads the version, size and alarms of every etcd member."""

import re

from warren.model.stores import EtcdEndpointView, EtcdView
from warren.store.etcd.client import TIMEOUT, EtcdClient
from warren.store.etcd.endpoint import AccessDenied
from warren.store.etcd.errors import EtcdError
from warren.store.etcd.etcd_pb2 import StatusRequest, StatusResponse

NO_SPACE = "NOSPACE"
_ALARM = re.compile(r"alarm:\s*(\w+)")


def read(client: EtcdClient, prefix: str) -> EtcdView:
    """Returns the status of etcd. A member that cannot be reached is listed with the reason."""
    views, statuses = [], []
    for endpoint in client.endpoints:
        try:
            status = endpoint.call("Maintenance/Status", StatusRequest(), StatusResponse, TIMEOUT)
        except AccessDenied:  # Some versions of etcd show their status only to administrators.
            views.append(EtcdEndpointView(endpoint=endpoint.url))
        except EtcdError as error:
            views.append(EtcdEndpointView(endpoint=endpoint.url, error=error.message))
        else:
            statuses.append(status)
            views.append(_view(endpoint.url, status))
    quotas = [each.db_size_quota for each in statuses if each.db_size_quota > 0]
    errors = " ".join(error for each in statuses for error in each.errors)
    return EtcdView(
        prefix=prefix,
        endpoints=tuple(views),
        size_bytes=max(each.size_bytes for each in views),
        quota_bytes=min(quotas, default=client.settings.quota_bytes),
        alarms=tuple(sorted(set(_ALARM.findall(errors)))),
    )


def _view(url: str, status: StatusResponse) -> EtcdEndpointView:
    return EtcdEndpointView(
        endpoint=url,
        version=status.version,
        size_bytes=status.db_size,
        is_leader=status.leader == status.header.member_id,
    )
