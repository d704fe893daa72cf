"""Fails when a spec gets a field that the exposure diff neither compares nor may ignore."""

from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from typing import Any, get_args, get_type_hints

from warren.api import warren_pb2
from warren.core.placement.permissions import PermissionKind
from warren.model import kinds
from warren.model.clusters import ClusterSpec
from warren.model.routes import NamedRoute

FIELDS = {
    # The type: (the fields that are compared, those that give nobody access).
    "ServiceSpec": (
        "name user resources secrets configs mounts oom_score_adj security network_mode sidecars "
        "host_pid host_ipc proxy one_off ports allow_from routes open_ports mtls export_to",
        "image command args env working_dir restart placement pull registry_auth stop_signal "
        "stop_grace_period drain_delay health registry_secret shm_size init hostname extra_hosts "
        "architectures pushed stack hostname_aliases stateful placeholders identity mode replicas "
        "affinity labels update resolve priority preempts job aliases depends_on slot_order "
        "autoscale traffic_policy keep_image_volumes disposable_paths slot_backup",
    ),
    "Sidecar": (
        "name user resources secrets configs mounts security",
        "image once timeout command args env working_dir health stop_signal registry_secret "
        "architectures pushed optional",
    ),
    "Resources": ("reservations", "limits"),
    "ResourceReservations": ("gpus devices", "memory cpus"),
    "SecretReference": ("name", "target uid gid mode version follow pinned env"),
    "ConfigReference": ("name", "target uid gid mode template version follow pinned"),
    "MountSpec": ("type source read_only per_slot file", "target size mode from_image uid gid"),
    "Security": (
        "hardened read_only no_new_privileges capabilities seccomp sysctls devices privileged "
        "apparmor groups",
        "ulimits",
    ),
    "Capabilities": ("add drop", ""),
    "Device": ("path read_only", "target"),
    "ProxySettings": ("", "max_connections threads"),
    "OneOff": ("service peers", "attached keep"),
    "Port": ("target published protocol mode name target_end address", "app_protocol"),
    "Route": (
        "host path strip_path port tls allow users_secret client_ca_secret forward_auth "
        "allow_preflight path_match tls_export_to subpaths_only",
        "tls_secret protocol rate_limit affinity max_requests timeout request_headers "
        "response_headers maintenance default_certificate task_ca_secret task_server_name "
        "proxy_protocol max_body_size compression hsts error_pages tls_from",
    ),
    "ForwardAuth": ("service port path headers", "sign_in"),
    "ImportSpec": ("name from_ service allow_from", "share stack aliases"),
    "SecretSpec": ("name export_to", "labels keep_versions from_ delay backup_target"),
    "ConfigSpec": ("name export_to", "labels keep_versions from_ delay"),
    "VolumeSpec": ("", "name driver options node uid gid mode shared labels backup"),
    "NodeSpec": (
        "roles edge border",
        "name labels availability weight mesh_keepalive border_address",
    ),
    "PeeringSpec": ("name paused", "manager_addresses"),
    "ClusterSpec": (
        "task_network extra_task_networks gateway_port default_access trusted_proxies ingress "
        "protect_nodes",
        "name mesh_network task_subnet_prefix vip_network heartbeat_interval node_down_after "
        "api_port join_port raft_port mesh_port dns_domain dns_forwarders drain_timeout mesh_mtu "
        "task_history acme notifications identity_lifetime link_network border_port state_backup "
        "survive_loss_of "
        # These two control access to Warren's API, which docs/deploy/exposure.md excludes.
        "stacks identity_providers",
    ),
    "IngressSettings": (
        "proxy_protocol_from",
        "health_path max_header_size allow_underscores access_log error_pages",
    ),
}
FIELDS["NamedRoute"] = (
    f"{FIELDS['Route'][0]} name service redirect",
    f"{FIELDS['Route'][1]} labels",
)
WITHOUT_ACCESS = (
    *(kinds.ADMISSION_POLICY, kinds.RANKING),
    *(kinds.CUSTOM_RESOURCE, kinds.CUSTOM_RESOURCE_DEFINITION),
)


def differences(hint: Any) -> Iterator[str]:
    """Yields the fields that only the type or only the table has, also in nested types."""
    for each in get_args(hint):
        yield from differences(each)
    if isinstance(hint, type) and is_dataclass(hint):
        compared, ignored = map(str.split, FIELDS.get(hint.__name__, ("", "")))
        different = {each.name for each in fields(hint)} ^ {*compared, *ignored}
        yield from (f"{hint.__name__}.{name}" for name in different)
        for name in set(compared) - different:
            yield from differences(get_type_hints(hint)[name])


def test_every_field_is_compared_or_gives_no_access() -> None:
    specs = (ClusterSpec, NamedRoute, *(k.spec for k in kinds.KINDS if k not in WITHOUT_ACCESS))

    unknown = sorted({name for spec in specs for name in differences(spec)})

    assert unknown == [], "compare it in core/plans/exposure/ if it gives access, and list it here"


def test_every_permission_of_a_node_is_compared() -> None:
    compared = {"PRIVILEGED", "CAPABILITY", "DEVICE", "SYSCTL", "APPARMOR", "HOST_NETWORK"}

    assert {each.name for each in PermissionKind} == compared


def test_every_method_that_changes_a_compared_field_has_the_gate_and_the_lines() -> None:
    methods = warren_pb2.DESCRIPTOR.services_by_name["Control"].methods
    gated = {each.name for each in methods if "fail_on" in each.input_type.fields_by_name}
    applied = (k for k in kinds.KINDS if k.has_apply and FIELDS.get(k.spec.__name__, ("",))[0])

    assert gated == {each.name for each in methods if "exposure" in each.output_type.fields_by_name}
    assert gated == {
        *(kind.named("Apply") for kind in applied),
        *("ApplyCluster", "ApplyDeclaration", "DeleteService", "DeleteRoute", "DeleteImport"),
        *("RollBackService", "AbortRollout", "PromoteRollout", "PauseRollout", "ResumeRollout"),
        *("InvitePeer", "AcceptPeering", "ResumePeering", "PausePeering"),
        *("DeletePeering", "ForgetPeer"),
    }
