"""Knows what well-known images do with Docker's socket.

A read-only mount proves nothing, because it does not restrict the API behind a socket. The
patterns match the end of an image's repository, so that mirrors and other registries match too.
"""

import re
from collections.abc import Mapping
from enum import Enum


class SocketUse(Enum):
    """What an application needs Docker's socket for."""

    CONTROLS = "controls"
    """Its purpose is to create or manage containers."""
    ROUTES = "routes"
    """It is a reverse proxy that finds its backends there."""
    WATCHES = "watches"
    """It only observes or maintains the other containers, so nothing else needs it."""
    OPTIONAL = "optional"
    """It has a purpose of its own, and loses a feature without the socket."""


_CONTROLS = {
    "Portainer": r"portainer/.+|portainer(-ce|-ee|-agent)?",
    "Dockge": r"dockge",
    "Nextcloud AIO": r"nextcloud(-releases)?/all-in-one",
    "Coolify": r"coolify",
    "Dokploy": r"dokploy",
    "CapRover": r"caprover(-edge)?",
    "Dokku": r"dokku",
    "Komodo": r"komodo(-core|-periphery)?|(moghtech|mbecker20)/periphery",
    "Yacht": r"yacht",
    "Arcane": r"arcane(-headless)?",
    "Dockhand": r"dockhand",
    "Swarmpit": r"swarmpit(/.+)?",
    "Cosmos": r"cosmos-server",
    "CasaOS": r"casa(os)?",
    "Umbrel": r"umbrel",
    "Runtipi": r"runtipi",
    "Easypanel": r"easypanel",
    "1Panel": r"1panel",
    "DiscoPanel": r"discopanel",
    "Sablier": r"sablier",
    "GitLab Runner": r"gitlab-runner",
    "the Actions runner": r"act[_-]runner|(forgejo|gitea)/runner|(github|actions)-runner",
    "Drone": r"drone/(agent|drone-runner-docker)",
    "Woodpecker": r"woodpecker-agent",
    "the Buildkite agent": r"buildkite/agent",
    "OneDev": r"1dev/(server|agent)",
    "Pterodactyl Wings": r"(pterodactyl|pelican-dev)/wings",
    "OpenHands": r"openhands|opendevin",
    "the Open Runtimes executor": r"openruntimes/executor",
    "Coder": r"coder/coder",
    "Kasm": r"kasmweb/agent",
    "mailcow's Docker API": r"mailcow/dockerapi",
    "XTM Composer": r"xtm-composer",
    "GZCTF": r"gzctf",
    "Home Assistant Supervisor": r".*hassio-supervisor",
}
_ROUTES = r"traefik|nginx-proxy|docker-gen|caddy-docker-proxy|caddy-gen|docker-flow-proxy|tsdproxy"
_SOCKET_PROXY = r"(.*[-_])?socket[-_]?proxy"
_WATCHES = {
    "Warren replaces tasks when you deploy a new image": (
        r"watchtower|ouroboros|diun|whats-up-docker|wud|shepherd|gantry|dockcheck|cup|tugtainer"
    ),
    "Warren restarts unhealthy tasks itself": r"(docker-)?autoheal|deunhealth",
    "use warren logs, or ship the logs as in docs/monitor/log-shipping.md": (
        r"dozzle|logspout.*|promtail|filebeat(-oss)?|(timberio|vectordotdev)/vector|loggifly"
    ),
    "use warren top, or Warren's metrics": (
        r"cadvisor.*|ctop|docker[-_]?(stats|state)?[-_]exporter|dockersamples/visualizer"
    ),
    "its commands no longer run: define them as jobs (docs/deploy/jobs.md)": (
        r"ofelia|chadburn|deck-chores|swarm-cronjob|docker-crontab"
    ),
    "Warren removes unused images itself": r"docker-gc(-cron)?|docuum|docker-(image-)?cleanup",
    "there is no socket to forward": _SOCKET_PROXY,
}
_OPTIONAL = (
    r"homepage|homarr|glance|flame|dashy|dashdot|uptime-kuma|gatus|checkmate.*|netdata|glances"
    r"|telegraf|beszel-agent|prometheus|alloy|grafana/agent|opentelemetry-collector.*"
    r"|signoz-otel-collector|metricbeat|elastic-agent|datadog(hq)?/agent|zabbix-agent2?|crowdsec"
    r"|goauthentik/server|authentik|docker-volume-backup|home-?assistant|jenkins|localstack"
    r"|gitlab-[ce]e|code-server|n8n|windmill(-ee)?|airflow|kestra"
)
_CONTROL_WORDS = {"runner", "executor", "sandbox", "deployer", "orchestrator", "dind", "spawner"}


def classify(image: str) -> tuple[SocketUse | None, str]:
    """Returns the use, or None if it is unknown.

    The text is the name of an application that controls Docker, or what replaces a watcher.
    """
    repository = _repository(image)
    if name := _find(_CONTROLS, repository):
        return SocketUse.CONTROLS, name
    if advice := _find(_WATCHES, repository):
        return SocketUse.WATCHES, advice
    if _matches(_ROUTES, repository):
        return SocketUse.ROUTES, ""
    if _matches(_OPTIONAL, repository):
        return SocketUse.OPTIONAL, ""
    if _CONTROL_WORDS.intersection(re.split(r"[^a-z0-9]+", repository.rpartition("/")[2])):
        return SocketUse.CONTROLS, repository
    return None, ""


def is_socket_proxy(image: str) -> bool:
    """Returns True for an image that serves Docker's API to other containers."""
    return _matches(_SOCKET_PROXY, _repository(image))


def reaches_docker_by_ssh(image: str) -> bool:
    """Returns True for an image that controls the Docker of its own host without a mount."""
    return _matches("coolify", _repository(image))


def _repository(image: str) -> str:
    return re.sub(r":[^/]*$", "", image.partition("@")[0]).lower()


def _find(patterns: Mapping[str, str], repository: str) -> str:
    return next((key for key, each in patterns.items() if _matches(each, repository)), "")


def _matches(pattern: str, repository: str) -> bool:
    return re.search(f"(^|/)({pattern})$", repository) is not None
