"""Redacts possible secrets from reports and text. It performs no I/O.

Every value is redacted unless its key is on an allowlist, so a new field stays redacted until
someone has reviewed it. A redacted value is also removed from free text, such as logs, where it may
appear too.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

HIDDEN = "(hidden)"
LENGTH_MIN = 8
"""The minimum length of a value to redact from text. Shorter ones are ports or words like
`true`.
"""
_SHOWN = """
component reserved_ports disposable_paths image_volumes keep_image_volumes
per_slot placeholders slot_order stateful attached one_off peers
open_networks protect_nodes protection survive_loss_of
added backed_up_at backup backup_runs backup_target backups before copy_of daily hourly keep last
live monthly percent restore_test restored_at schedule series slot_backup snapshot state_backup
state_backups tested_at weekly yearly
floating_addresses held isolated
checksum copied_bytes leftover_nodes move move_volumes stopped_at volume
acme action add address affinity aliases allow_from allows analyses answered apart_from api_port
apparmor apparmor_profiles applied_index architecture architectures at autolock availability
available_bytes backoff bad bind_paths blocks broke budget ca ca_digest ca_rotation capabilities
certificate checked_at commit_index complete completed_at condition conditions configs constraints
converged cpus created_at current deadline decided default_access delay departures description
desired devices disk disk_trouble dns_domain dns_forwarders drain_deadline drain_delay
drain_timeout driver drop edge elections_won enabled ended ended_at endpoint enough exec exit_code
expected_version expired expires_at failed failing failures freed_bytes from_node from_revision
good handshake_age_s hardened hardening health heartbeat_interval held_ports holder host hostname
hosts http id image image_after image_before image_digest images index init interval issued_at
issued_by job job_after job_before join_port joined_at journal_bytes kept_for kernel key_since kind
lag last_index last_used latency_ms leader leaders left limits links locked log lowest managers
max_attempts max_delay max_failure_ratio max_per_node members memory memory_bytes mesh mesh_address
mesh_keepalive mesh_mtu mesh_network mesh_port message min_healthy mode monitor mounts moves mtu
name names no_new_privileges node node_down_after nodes nodes_left nodes_ready on_failure
nodes_silent silence silent_since host_runtime updated
oom_score_adj open_ports order os owner pack parallelism pause phase pids pinned placement port
ports preempts priority privileged problems progress_at protocol public_key published pull
raft_port reachable read_only ready_new ready_old reason received_bytes registry_secret removing
renews_at replicas reservations reserved resolve resources restart retries revision revisions
revoked role roles rollback rollouts room rotating routes running runtime schedule seccomp secret
secrets security seen_address sent_bytes served service services shared shm_size since size
size_bytes slot snapshot_bytes snapshot_index source spread stack start_period started_at
started_by state status step steps stop_grace_period stop_signal strategy stream subnet subsystem
taken_at target task task_history task_network task_subnet_prefix tasks tasks_new tasks_old
tasks_running tcp term timeout tls to_revision total_bytes trouble trusted_proxies type ulimits
unfinished until up_to_date update updated_at usage user users_left users_until version versions
vip vip_network volume_drivers voter waiting waiting_for waits_for warnings warren weight window
with working_dir capacity extra_task_networks network network_warnings networks used
alarms endpoints engine error etcd manager prefix quota_bytes store
gpus groups withheld
custom_volume_drivers exclusive local pending resizable traits
features depends_on
challenge dns_zones wildcards
ca_peerings_left
groups host_ipc host_network host_pid network_mode target_end
sidecars once
circuit_breaker consecutive_failures ejection_time identity max_concurrent_requests max_connections
mtls proxy retry_budget_percent signal threads traffic_policy
image_warnings pushed
channels heartbeat_secret notifications open_alerts receivers receives severity stacks
identity_lifetime identity_warnings
backup_targets max_priority published_ports quota quotas volume_drivers
audience client_id identity_providers issued_with issuer login provider rules scopes user_claim
valid
border border_port link_network
keepalive_peers public_address
autoscale cpu_percent from_replicas last_step max memory_percent metrics min problem recommended
requests_per_second scale_down_window scale_up_window to_replicas tolerance
export_to fails_over_to from has_local_service heard_at local_tasks peer_percent peering served_by
share sources
ranking ranking_required written_at written_by
"""
SHOWN = frozenset(_SHOWN.split())
"""The allowlist of keys whose values are shown. Nested keys are checked again."""


def without_secrets(data: Any, found: set[str]) -> Any:
    """Returns `data` with possible secrets replaced by `(hidden)`, and adds them to `found`."""
    if isinstance(data, Mapping):
        return {
            key: without_secrets(value, found) if key in SHOWN else _redact_all(value, found)
            for key, value in data.items()
        }
    if isinstance(data, list | tuple):
        return [without_secrets(each, found) for each in data]
    return data


def redact_text(text: str, found: Iterable[str]) -> str:
    """Returns `text` with the values in `found` redacted, longest first."""
    for secret in sorted(_strings_to_redact(found), key=len, reverse=True):
        text = text.replace(secret, HIDDEN)
    return text


def _redact_all(value: Any, found: set[str]) -> Any:
    """Redacts all values, but keeps mapping keys, booleans and empty values."""
    if isinstance(value, Mapping):
        return {key: _redact_all(each, found) for key, each in value.items()}
    if isinstance(value, list | tuple):
        return [_redact_all(each, found) for each in value]
    if value is None or isinstance(value, bool) or value == "":
        return value
    found.add(str(value))
    return HIDDEN


def _strings_to_redact(found: Iterable[str]) -> set[str]:
    """Returns the strings to redact: each value, its part after `=`, and each of its lines."""
    return {part for text in found for part in _split(text) if len(part) >= LENGTH_MIN}


def _split(text: str) -> Iterator[str]:
    yield text
    yield text.partition("=")[2]
    yield from text.splitlines()


# These names were released and remain as aliases.
taken_out = redact_text
