"""Tests that invalid agent configuration is rejected with the name of the key."""

from pathlib import Path

import pytest
from warren import config
from warren.config import Config
from warren.model.errors import InvalidInput


def test_the_file_overrides_the_defaults(tmp_path: Path) -> None:
    path = tmp_path / "warren.toml"
    path.write_text('log_level = "Debug"\nworker_metrics_address = "mesh:65535"\n')

    assert config.load(path) == Config(log_level="Debug", worker_metrics_address="mesh:65535")


@pytest.mark.parametrize(
    ("line", "sentence"),
    [
        ('log_level = "loud"', "log_level: must be debug, info, warning or error"),
        (
            'traces_endpoint = "collector"',
            "traces_endpoint: must be a URL such as http://collector:4318",
        ),
        ('log_format = "xml"', "log_format: must be text or json"),
        ('metrics_address = "mesh:99999"', "metrics_address: must be unix, mesh:PORT or off"),
        ('bind_paths = ["srv"]', "bind_paths: 'srv' is not an absolute path without '..'"),
        ('allow_devices = ["/srv"]', "allow_devices: '/srv' is not a path under /dev"),
        (
            'allow_devices = ["gpu"]',
            "allow_devices: 'gpu' is not a CDI device kind, such as nvidia.com/gpu, or a path "
            "under /dev",
        ),
        ('allow_devices = "/dev/kvm"', "allow_devices: must be a list of paths"),
        (
            'allow_capabilities = ["NET_ADMN"]',
            "allow_capabilities: 'NET_ADMN' is not a capability (did you mean NET_ADMIN?)",
        ),
        (
            'allow_sysctls = ["vm.swappiness"]',
            "allow_sysctls: vm.swappiness affects the whole host; tasks can set only net.*, "
            "fs.mqueue.*, kernel.shm*, kernel.msg* and kernel.sem",
        ),
        ('protect_node = "no"', "protect_node: must be true or false"),
        ("allow_node_ports = [0]", "allow_node_ports: must be a list of ports from 1 to 65535"),
        (
            'protected_networks = ["192.0.2.1/24"]',
            "protected_networks: '192.0.2.1/24' is not an address or a network such as "
            "192.0.2.0/24",
        ),
        ("image_pulls_at_once = 0", "image_pulls_at_once: must be a number from 1 to 100"),
        ('edge_user = ""', "edge_user: must be a user name such as haproxy"),
        ('dns_dir = ""', "dns_dir: '' is not an absolute path without '..'"),
        ('runtime_dir = "opt"', "runtime_dir: 'opt' is not an absolute path without '..'"),
        ("sandbox_reserve = -1", "sandbox_reserve: must be a number from 0 to 100"),
    ],
)
def test_invalid_settings_are_rejected(tmp_path: Path, line: str, sentence: str) -> None:
    path = tmp_path / "warren.toml"
    path.write_text(f"{line}\n")

    with pytest.raises(InvalidInput) as refused:
        config.load(path)

    assert str(refused.value) == f"{path}: {sentence}"
