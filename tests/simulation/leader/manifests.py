"""Generates manifests of services that combine features, and changes to them.

Every field of a service is either generated here or listed in `IRRELEVANT`, which a test checks. A
manifest may be invalid: the simulation passes it through the API's checks, which then refuse it.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from random import Random
from typing import Any

Manifest = dict[str, Any]

SERVICES = ("web", "db", "api", "cache")
JOBS = ("migrate", "report")
RANKING = "power"
QUERY_URL = "http://prometheus.example"

IRRELEVANT: Mapping[str, str] = {
    "only the worker reads it": """
        command args user working_dir stop_signal stop_grace_period shm_size oom_score_adj init
        hostname extra_hosts hostname_aliases placeholders resources.limits restart.delay
        restart.backoff restart.max_delay restart.window health.http health.exec health.tcp.port
        health.interval health.timeout health.retries health.start_period health.success_threshold
        mounts.size mounts.uid mounts.gid mounts.mode mounts.from_image mounts.file
        sidecars.timeout sidecars.command sidecars.args sidecars.env sidecars.user
        sidecars.working_dir sidecars.stop_signal sidecars.health sidecars.resources.limits
    """,
    "only warren compose run sets it, on a job that exists for one run": "one_off",
    "it affects only traffic rules, names or certificates": """
        affinity allow_from aliases open_ports stack identity mtls traffic_policy export_to routes
        ports.protocol ports.name ports.target_end ports.address ports.app_protocol
        update.pin.headers update.pin.cookies
    """,
    "the API resolves it before the leader decides": """
        labels resolve registry_auth registry_secret secrets configs sidecars.secrets
        sidecars.configs sidecars.registry_secret keep_image_volumes disposable_paths
    """,
    "it excludes nodes or reserves room in the same way as a generated field": """
        security host_pid host_ipc architectures proxy resources.reservations.devices
        sidecars.security sidecars.architectures sidecars.pushed sidecars.mounts
        sidecars.resources.reservations.cpus sidecars.resources.reservations.gpus
        sidecars.resources.reservations.devices
    """,
    "the simulation supplies the result of the check": """
        update.smoke.name update.smoke.http update.smoke.prometheus update.smoke.exec
        update.smoke.timeout update.analysis.name update.analysis.http update.analysis.prometheus
        update.analysis.exec update.analysis.timeout
    """,
    "tests/simulation/autoscaling.py or the schedule's unit tests vary it": """
        autoscale.memory_percent autoscale.requests_per_second autoscale.tolerance
        autoscale.scale_up_window job.time_zone
    """,
    "only restic reads it, or the unit tests of backups vary it": """
        slot_backup.keep slot_backup.time_zone slot_backup.copy_of slot_backup.restore_test.job
    """,
}
"""The paths of the fields that are not generated, by the reason."""

FEATURES = (
    *("volumes", "stateful", "global", "autoscale", "depends_on", "hooks", "sidecars", "priority"),
    *("host ports", "pushed", "placement", "affinity", "ranking", "gpus", "schedules", "backups"),
)
BACKUP_TARGET = "offsite"
_CHECK = {"exec": {"command": ["true"]}, "interval": "1s"}


class ManifestGenerator:
    """Generates the manifests of one scenario. Each scenario uses only some of the features, so
    that those meet often.
    """

    def __init__(self, random: Random, features: Collection[str], names: Sequence[str]) -> None:
        self._names = names
        self._random = random
        self._features = features
        self._tags = 0

    def service(self, name: str) -> Manifest:
        """Returns a new service."""
        pick = self._random.choice
        manifest = {
            "name": name,
            **self.good_image(),
            "replicas": pick([1, 1, 2, 3, 3, 4]),
            "ports": pick([[], [{"target": 80}], [{"target": 80, "published": _port(name)}]]),
            "drain_delay": pick(["0s", "1s", "2s"]),
            "resources": self._resources(),
            "placement": self._placement(name),
            "restart": pick([{}, {}, {}, {"max_attempts": 2}, {"condition": "on_failure"}]),
            "pull": pick(["missing"] * 7 + ["always"]),
        }
        if manifest["ports"] and self._chance(0.5):
            manifest["health"] = {"tcp": {}}
        for add in (self._add_ports, self._add_kind, self._add_options):
            add(manifest)
        return {**manifest, "update": self.update_policy(manifest)}

    def job(self, name: str) -> Manifest:
        """Returns a new job."""
        manifest = {"name": name, "image": "good:0", "mode": "job", "job": self.job_policy()}
        if self._chance(0.3):
            manifest["resources"] = self._resources()
        if self._uses("depends_on", 0.6):
            manifest["depends_on"] = {self._random.choice(self._names[1:]): "service_healthy"}
        return manifest

    def job_policy(self) -> Manifest:
        """Returns the settings of a job."""
        pick = self._random.choice
        policy = {
            "completions": pick([1, 1, 1, 3]),
            "parallelism": pick([1, 1, 2, 6]),
            "backoff_limit": pick([0, 3, 3, 10]),
            "deadline": pick(["0s", "0s", "20s", "90s"]),
            "keep_for": pick(["0s", "24h"]),
            "on_lost": pick(["retry", "retry", "fail"]),
            "history": pick([1, 3, 10]),
        }
        if self._uses("schedules", 0.8):
            policy["schedule"] = pick(["* * * * *", "* * * * *", "*/2 * * * *"])
            policy["concurrency"] = pick(["allow", "forbid", "replace"])
            policy["starting_deadline"] = pick(["0s", "0s", "5s"])
            policy["paused"] = self._chance(0.1)
        return policy

    def good_image(self) -> Manifest:
        """Returns a new image that works."""
        self._tags += 1
        return {"image": f"good:{self._tags}", "pushed": self._uses("pushed", 0.6)}

    def change(self, manifest: Manifest, *, may_crash: bool = True) -> Manifest:
        """Returns the fields that a user changes: a good, crashing or unplaceable update."""
        pick = self._random.choice
        changes: list[Callable[[], Manifest]] = [
            *[self.good_image] * 4,
            lambda: {"env": {"VERSION": str(self._random.randrange(100))}},
            lambda: {"resources": self._resources(autoscaled="autoscale" in manifest)},
            lambda: {"placement": self._placement(manifest["name"])},
            lambda: {"placement": {"constraints": ["node.labels.zone == nrth"]}},
            lambda: {"resources": {"reservations": {"memory": pick(["3GiB", "9GiB"]), "cpus": 1}}},
        ]
        if may_crash:
            broken = pick(["bad:1", "sick:1", "late:1", "gone:1"])
            changes += [lambda: {"image": broken, "pushed": False}] * 2
        change = pick(changes)()
        if self._chance(0.15):
            change |= self.scale(manifest)
        if self._chance(0.15):
            change["update"] = self.update_policy(manifest)
        return change

    def scale(self, manifest: Manifest) -> Manifest:
        """Returns another replica count, if the user chooses it."""
        if "replicas" not in manifest or "autoscale" in manifest:
            return {}
        is_writer = any(each["source"].endswith("-one") for each in manifest.get("mounts", ()))
        return {"replicas": self._random.randint(0, 1 if is_writer else 6)}

    def update_policy(self, manifest: Manifest) -> Manifest:
        """Returns the `update` of a service."""
        pick = self._random.choice
        policy: Manifest = {
            "parallelism": pick(["1", "1", "2", "50%", "100%"]),
            "delay": pick(["0s", "0s", "1s"]),
            "order": pick(["start_first", "stop_first"]),
            "monitor": pick(["0s", "1s", "5s"]),
            "max_failure_ratio": pick([0, 0, 0, 0.3]),
            "on_failure": pick(["rollback"] * 4 + ["pause", "continue"]),
            "progress_deadline": pick(["0s", "20s", "20s", "40s", "40s", "10m"]),
            "keep_revisions": pick([1, 2, 10]),
        }
        if manifest.get("replicas", 2) > 1:
            policy["min_healthy"] = pick(["", "", "", "50%", "1"])
        for hook, chance in (("before", 0.5), ("after", 0.2), ("on_rollback", 0.2)):
            if self._uses("hooks", chance):
                policy[hook] = {"job": pick(JOBS)}
        if "mounts" in manifest or "stateful" in manifest or self._chance(0.45):
            return policy
        policy["promote_deadline"] = pick(["0s", "0s", "0s", "30s"])
        if self._chance(0.2):
            policy["pin"] = {"sources": ["192.0.2.0/24"]}
        return policy | pick([self._blue_green, self._canary])()

    def _blue_green(self) -> Manifest:
        pick = self._random.choice
        return {
            "strategy": "blue_green",
            "auto_promote": self._chance(0.5),
            "smoke": pick([None, {**_CHECK, "retries": pick([1, 3])}]),
            "grace_period": pick(["0s", "1s", "15s"]),
        }

    def _canary(self) -> Manifest:
        pick = self._random.choice
        weights = sorted(self._random.sample([1, 10, 25, 50, 75, 100], self._random.randint(1, 3)))
        ends = [{"manual": True}, {"duration": "0s"}, {"duration": "3s"}]
        return {
            "strategy": "canary",
            "steps": [{"weight": weight, **pick(ends)} for weight in weights],
            "analysis": pick([[], [{**_CHECK, "retries": pick([1, 3])}]]),
        }

    def _add_ports(self, manifest: Manifest) -> None:
        if self._uses("host ports", 0.4):
            port = _port(manifest["name"])
            manifest["ports"] = [{"target": 80, "published": port, "mode": "host"}]
        elif self._uses("host ports", 0.15):
            manifest |= {"network_mode": "host", "ports": [{"target": _port(manifest["name"])}]}

    def _add_kind(self, manifest: Manifest) -> None:
        """Makes the service global, stateful, a writer of one volume, autoscaled, or none."""
        name, pick = manifest["name"], self._random.choice
        if self._uses("global", 0.25):
            manifest["mode"] = "global"
            del manifest["replicas"]
        elif self._uses("volumes", 0.35):
            source = f"{pick(['', '', 'ceph-', 'nfs-'])}{name}-one"
            manifest |= {"replicas": 1, "mounts": [{"source": source, "target": "/data"}]}
        else:
            if self._uses("stateful", 0.5):
                self._make_stateful(manifest)
            elif self._uses("volumes", 0.2):
                mount = {"source": "shared", "target": "/data", "read_only": self._chance(0.5)}
                bind = {"type": "bind", "source": "/srv", "target": "/srv"}
                manifest["mounts"] = [pick([mount, mount, bind])]
            if self._uses("autoscale", 0.6):
                self._make_autoscaled(manifest)

    def _make_stateful(self, manifest: Manifest) -> None:
        manifest |= {"stateful": True, "slot_order": self._random.choice(["parallel", "ordered"])}
        if self._chance(0.8):
            manifest["mounts"] = [{"source": manifest["name"], "target": "/data", "per_slot": True}]
            if self._uses("backups", 0.8):
                manifest["slot_backup"] = self._backup()
        if self._chance(0.6):
            manifest["placement"] = {**manifest["placement"], "max_per_node": 1}

    def _backup(self) -> Manifest:
        pick = self._random.choice
        return {
            "target": BACKUP_TARGET,
            "schedule": "* * * * *",
            "deadline": pick(["10s", "2m"]),
            "restore_test": {"schedule": pick(["* * * * *", "never"])},
            **pick([{"live": True}, {"before": {"job": "migrate"}}]),
        }

    def _make_autoscaled(self, manifest: Manifest) -> None:
        query = {"prometheus": {"url": QUERY_URL, "query": manifest["name"], "target": 1}}
        manifest["resources"] = self._resources(autoscaled=True)
        manifest["autoscale"] = {
            "min": min(manifest["replicas"], 2),
            "max": self._random.choice([4, 8, 12]),
            "scale_down_window": "10s",
            **self._random.choice([{"cpu_percent": 50}, query]),
        }

    def _add_options(self, manifest: Manifest) -> None:
        pick = self._random.choice
        if self._uses("priority", 0.7):
            manifest["priority"] = pick(["low", "normal", "high"])
            manifest["preempts"] = self._chance(0.6)
        if self._uses("sidecars", 0.5):
            sidecar = {
                "name": "side",
                "image": "good:0",
                pick(["once", "optional"]): self._chance(0.4),
            }
            memory = {"reservations": {"memory": "512MiB"}}
            manifest["sidecars"] = [{**sidecar, "resources": memory}]
        if self._uses("depends_on", 0.6):
            earlier = self._names[: self._names.index(manifest["name"])]
            other = pick([*earlier * 4, JOBS[0], *[pick(SERVICES)] * self._chance(0.2)])
            condition = pick(["service_started", "service_healthy", "service_healthy"])
            manifest["depends_on"] = {
                other: "service_completed_successfully" if other in JOBS else condition
            }

    def _resources(self, *, autoscaled: bool = False) -> Manifest:
        reserved: Manifest = {"memory": self._random.choice(["512MiB", "1GiB", "1GiB", "2GiB"])}
        if autoscaled or self._chance(0.2):
            reserved["cpus"] = 0.5
        if self._uses("gpus", 0.3):
            reserved["gpus"] = "1"
        return {"reservations": reserved}

    def _placement(self, name: str) -> Manifest:
        pick = self._random.choice
        placement: Manifest = {}
        if self._uses("placement", 0.6):
            placement |= pick(
                [
                    {"max_per_node": 1},
                    {"max_per_node": 2},
                    {"constraints": ["node.labels.zone == north"]},
                    {"constraints": ["node.name == n2"]},
                    {"spread": ["node.labels.zone"]},
                    {"pack": True},
                ]
            )
        if self._uses("affinity", 0.3):
            placement[pick(["with", "apart_from"])] = [pick([e for e in self._names if e != name])]
        if self._uses("ranking", 0.5):
            placement |= {"ranking": RANKING, "ranking_required": self._chance(0.5)}
        return placement

    def _uses(self, feature: str, chance: float) -> bool:
        return feature in self._features and self._chance(chance)

    def _chance(self, probability: float) -> bool:
        return self._random.random() < probability


def _port(name: str) -> int:
    return 1000 + SERVICES.index(name)
