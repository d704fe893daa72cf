"""The cluster settings that test_every_playbook.py gives to site.yml and reads back.

Each value differs from the default. Addresses are those of the fleet's bridge, where no CA listens.
"""

from datetime import UTC, datetime
from typing import Any

from warren.pki import certificates

from tests.harness import subnets

FLEET = "playbooks"
SUBNET = subnets.of(FLEET)
AT_CREATION = {
    "warren_cluster_name": "playbooks",
    "warren_cluster_mesh_network": "10.96.0.0/16",
    "warren_cluster_task_network": "10.100.0.0/14",
    "warren_cluster_task_subnet_prefix": 25,
    "warren_cluster_vip_network": "10.97.0.0/16",
    "warren_cluster_api_port": 7543,
    "warren_cluster_join_port": 7544,
    "warren_cluster_raft_port": 7545,
    "warren_cluster_mesh_port": 51830,
    "warren_cluster_protect_nodes": False,
}
CHANGED = {
    "warren_cluster_extra_task_networks": ["10.104.0.0/14"],
    "warren_cluster_heartbeat_interval": "2s",
    "warren_cluster_node_down_after": "45s",
    "warren_cluster_task_history": 2,
    "warren_cluster_dns_domain": "playbooks.internal",
    "warren_cluster_dns_forwarders": [str(SUBNET[1])],
    "warren_cluster_drain_timeout": "10s",
    "warren_cluster_identity_lifetime": "3d",
    "warren_cluster_link_network": "10.110.0.0/16",
    "warren_cluster_border_port": 51831,
    "warren_cluster_default_access": "closed",
    "warren_cluster_protect_nodes": True,
    "warren_cluster_survive_loss_of": "node",
    "warren_cluster_mesh_mtu": 1380,
    "warren_gateway_port": 7542,
    "warren_stacks": {
        "team": {
            "hosts": ["team.example"],
            "published_ports": ["8100-8199"],
            "max_priority": "high",
            "volume_drivers": ["nfs"],
            "shared": {
                **{key: ["common"] for key in ("secrets", "configs", "volumes", "services")},
                "backup_targets": ["offsite"],
                "images": ["base"],
            },
            "quota": {"cpus": 2.0, "memory": "1GiB", "tasks": 9},
        }
    },
    "warren_identity_providers": [
        {
            "name": "staff",
            "issuer": f"https://{SUBNET[1]}:5444",
            "client_id": "warren",
            "audience": "playbooks",
            "scopes": ["groups"],
            "user_claim": "email",
            "valid": "2h",
            "ca_certificate": "",
            "rules": [{"when": "'shop' in claims.groups", "role": "viewer", "stacks": ["team"]}],
        }
    ],
    "warren_trusted_proxies": [f"{SUBNET[0]}/30"],
    "warren_ingress_settings": {
        "proxy_protocol_from": ["192.0.2.0/28"],
        "health_path": "/edge-health",
        "max_header_size": "64KiB",
        "allow_underscores": True,
        "access_log": True,
        "error_pages": {"404": "<h1>Not here</h1>"},
    },
    "warren_notifications": {"channels": [], "heartbeat_secret": "", "delay": "2m"},
    "warren_acme_email": "admin@web.example",
    "warren_acme_directory": f"https://{SUBNET[1]}:5443/directory",
    "warren_acme_ca": certificates.create_ca("acme", "acme", datetime.now(UTC)).certificate,
    "warren_acme_binding_secret": "acme-binding",
    "warren_acme_dns_hook": "/usr/bin/true",
    "warren_acme_dns": [{"zone": "corp.example"}],
    "warren_acme_wildcards": ["*.apps.corp.example"],
    "warren_acme_profile": "shortlived",
}


def as_variables(settings: dict[str, Any]) -> dict[str, Any]:
    """Names the settings of a cluster as the inventory does."""
    acme = dict(settings["acme"])
    zones = acme.pop("dns_zones")
    without_prefix = (
        "gateway_port",
        "identity_providers",
        "notifications",
        "stacks",
        "trusted_proxies",
    )
    return {
        f"warren_{name}" if name in without_prefix else f"warren_cluster_{name}": value
        for name, value in settings.items()
        if name not in ("acme", "ingress", "state_backup")  # tests/hosts/backups sets the last.
    } | {
        "warren_ingress_settings": settings["ingress"],
        **{f"warren_acme_{name}": value for name, value in acme.items()},
        "warren_acme_dns": [{"zone": zone} for zone in zones],
    }
