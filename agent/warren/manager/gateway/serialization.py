"""Converts responses to plain data, in the format of `warren … -o json`."""

from collections.abc import Callable, Mapping
from datetime import UTC
from typing import Any

from google.protobuf.message import Message

from warren import reports
from warren.api import convert
from warren.manager.gateway import field_types
from warren.model import kinds, manifest, units
from warren.model.accesses import Access
from warren.model.backups import BackupPlan, Snapshot
from warren.model.certificates import CertificateView
from warren.model.clusters import ClusterSpec
from warren.model.custom_resources import (
    CustomResourceStatus,
)
from warren.model.events import Event
from warren.model.identity_ca import IdentityCaView, IdentityView
from warren.model.leases import LeaseView
from warren.model.outage_plans import OutagePlan
from warren.model.provenance import Provenance
from warren.model.rollouts import Rollout
from warren.model.service_graph import ServiceGraph
from warren.model.services import ServiceSpec
from warren.model.stores import StoreMoved, StoreView
from warren.model.usage_history import UsageHistory
from warren.model.views import (
    AutolockView,
    ClusterView,
    JoinTokenView,
    LogLine,
    MeshView,
    NodeImages,
    NodeView,
    Rebalanced,
    RolloutPlan,
    RolloutView,
    RunView,
    SecretKeysView,
    ServiceHistory,
    ServiceView,
)
from warren.model.volumes import Volume
from warren.reports import (
    backup_reports,
    change_reports,
    cluster_reports,
    credential_reports,
    identity_reports,
    mesh_reports,
    node_reports,
    outage_reports,
    rollout_reports,
    route_reports,
    run_reports,
    service_reports,
    traffic_reports,
    usage_history_reports,
)

Report = Callable[[Any], object]


def service(view: ServiceView) -> dict[str, Any]:
    """Returns the report of a service, with its tasks and its latest rollout."""
    rollout = rollout_reports.rollout(view.rollout) if view.rollout is not None else None
    return {
        **service_reports.report(view),
        "provenance": _provenance(view.service.provenance),
        "tasks": service_reports.tasks(view),
        "rollout": rollout,
    }


def _node(view: NodeView) -> dict[str, Any]:
    return {**node_reports.report(view), "provenance": _provenance(view.node.provenance)}


def _provenance(found: Provenance | None) -> dict[str, Any]:
    """Returns who owns an object and who last changed it. Unknown values are empty."""
    known = found or Provenance()
    return {
        "owner": known.owner,
        "declared_keys": list(known.declared_keys),
        "changed_at": units.format_time(known.changed_at) if known.changed_at else None,
        "changed_by": known.changed_by,
        "origin": known.origin,
    }


_REPORT_BY_TYPE: Mapping[type, Report] = {
    **{kind.spec: manifest.to_dict for kind in kinds.KINDS if kind.has_apply},
    **{kind.view: reports.of_kind(kind) for kind in kinds.KINDS},
    Access: credential_reports.access,
    AutolockView: credential_reports.autolock,
    BackupPlan: backup_reports.plan,
    CertificateView: route_reports.certificate,
    ClusterSpec: manifest.to_dict,
    ClusterView: cluster_reports.cluster,
    CustomResourceStatus: manifest.to_dict,
    Event: change_reports.event,
    IdentityCaView: identity_reports.ca_report,
    IdentityView: identity_reports.report,
    JoinTokenView: credential_reports.join_token,
    LeaseView: cluster_reports.lease,
    LogLine: lambda line: service_reports.log_line(line, ""),
    MeshView: mesh_reports.mesh,
    NodeImages: node_reports.node_images,
    NodeView: _node,
    OutagePlan: outage_reports.report,
    Rebalanced: node_reports.rebalanced,
    Rollout: rollout_reports.rollout_record,
    RolloutPlan: rollout_reports.rollout_plan,
    RolloutView: rollout_reports.rollout,
    RunView: run_reports.report,
    SecretKeysView: credential_reports.secret_keys,
    ServiceGraph: traffic_reports.graph,
    ServiceHistory: rollout_reports.history,
    ServiceSpec: service_reports.spec,
    ServiceView: service,
    Snapshot: backup_reports.snapshot,
    StoreMoved: cluster_reports.store_moved,
    StoreView: cluster_reports.store,
    UsageHistory: usage_history_reports.history,
    Volume: lambda found: manifest.to_dict(found.spec),
}
REPORTS = {kind.__name__: (kind, report) for kind, report in _REPORT_BY_TYPE.items()}
"""The model class and the report function for each message name."""


def to_plain(message: Message) -> Any:
    """Converts a message with its report function, or field by field if it has none."""
    known = REPORTS.get(message.DESCRIPTOR.name)
    if known is not None:
        kind, report = known
        return report(convert.from_message(message, kind))
    return {field.name: _field(message, field) for field in message.DESCRIPTOR.fields}


def _field(message: Message, field: Any) -> Any:
    shape = field_types.of_field(field)
    value = getattr(message, field.name)
    if shape.key is not None:
        return {key: _value(shape, value[key]) for key in sorted(value)}
    if shape.repeated:
        return [_value(shape, item) for item in value]
    if field.has_presence and not message.HasField(field.name):
        return None
    return _value(shape, value)


def _value(shape: field_types.FieldType, value: Any) -> Any:
    match shape.kind:
        case "object":
            return to_plain(value)
        case "time":
            return units.format_time(value.ToDatetime(tzinfo=UTC))
        case "duration":
            return units.format_duration(value.ToTimedelta())
        case "enum":
            words = {number: word for word, number in shape.choices.items()}
            return words.get(value, "")
        case "bytes":
            return value.decode(errors="replace")
    return value
