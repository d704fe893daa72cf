#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_service
short_description: Manage services in a Warren cluster
version_added: 0.1.0
description:
  - Creates, updates or removes a service. The module waits until the tasks are running, and fails
    with the reason if they cannot run.
  - A change to the task template, such as a new O(image), starts a rollout as configured in
    O(update). The rollout runs in the cluster and continues even if the playbook is interrupted.
    The module waits for it and fails if it is rolled back. If you run the module again during the
    rollout, it waits for that rollout instead of starting another.
  - Omitted options keep their current values, or get their defaults when the service is created. A
    given option replaces the current value, so an empty list or dictionary clears it.
  - The cluster computes the changes, so check mode and diff mode show what a real run would do.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the service. Must be a DNS label.
    type: str
    required: true
  state:
    description:
      - V(present) creates or updates the service.
      - V(absent) stops its tasks and removes it.
      - V(restarted) replaces the tasks of an existing service one at a time, without a new
        revision. It accepts no options that change the service. Added in version 0.3.0.
      - V(stopped) stops the tasks of an existing service and keeps everything else, until
        V(started). Neither accepts options that change the service. Added in version 0.4.0.
    type: str
    choices: [present, absent, restarted, stopped, started]
    default: present
  expected_version:
    description: Fail with V(Conflict) unless the service has this version. V(0) disables the check.
    type: int
    default: 0
  image:
    description: Container image that the tasks run. A new service needs this or O(build).
    type: str
  build:
    description:
      - Builds the image on the host where the module runs, pushes it to the cluster, and deploys it
        by digest. Nothing is built if the cluster has an image from the same sources.
      - Either the directory or Git URL of the sources, or a dictionary with keys such as
        C(context), C(dockerfile), C(args) and C(target). See C(docs/images/building-images.md).
      - O(image) is then the name of the built image, and optional. A sidecar can have this key too.
    type: raw
    version_added: 0.3.0
  command:
    description:
      - Overrides the entrypoint of the image. Must be a list of strings. An empty list uses the
        image's entrypoint.
    type: raw
  args:
    description:
      - Overrides the command of the image, which is passed as arguments to the entrypoint. Must be
        a list of strings.
    type: raw
  env:
    description: Environment variables. Replaces all current variables.
    type: dict
  user:
    description: User or C(user:group) that the process runs as. If empty, the image's user is used.
    type: str
  working_dir:
    description: Working directory of the process. If empty, the image's working directory is used.
    type: str
  shm_size:
    description:
      - Size of C(/dev/shm), for example V(256MiB). V(0) means 64 MiB.
      - Its content counts toward the task's memory usage.
    type: str
    version_added: 0.2.0
  mode:
    description:
      - V(replicated) runs O(replicas) tasks on any eligible nodes. This is the default for a new
        service.
      - V(global) runs one task on every node that is ready, active and satisfies the O(placement)
        constraints. A node gets its task when it joins, and loses it when it is drained.
      - V(job) runs tasks to completion. Runs are started by M(warren.core.warren_job) or by
        O(job.schedule).
      - The mode is immutable. To change it, remove the service and create it again.
    type: str
    choices: [replicated, global, job]
  replicas:
    description:
      - Number of tasks of a replicated service. Defaults to 1 for a new service.
      - With O(autoscale), this is only the initial number, and V(0) suspends autoscaling.
    type: int
  ports:
    description: Ports of the tasks. Replaces all current ports.
    type: list
    elements: dict
    suboptions:
      target:
        description: Port that the process listens on, or a range such as V(8000-8100).
        type: raw
        required: true
      published:
        description:
          Port on the nodes that is forwarded to the target port. With V(0), the port is not
          published. If the target is a range, this is a range of the same size. A range of more
          than 128 ports must keep its numbers.
        type: raw
        default: 0
      target_end:
        description:
          Last port of a range, as an alternative to writing the range in the target. The published
          port is then the first one of its range.
        type: int
        default: 0
        version_added: 0.3.0
      address:
        description:
          IPv4 address of the nodes to publish the port on, such as V(127.0.0.1). By default, it is
          published on all addresses except loopback.
        type: str
        default: ""
        version_added: 0.3.0
      protocol:
        description:
          - Protocol of the port. V(http), V(http2) and V(grpc) mean TCP, and let a O(proxy)
            balance, retry and authorize each request. V(h2c) and V(h2) also mean V(http2).
        type: str
        choices: [tcp, udp, http, http2, grpc]
        default: tcp
      app_protocol:
        description: Application protocol of a TCP port, as an alternative to O(ports[].protocol).
        type: str
        choices: [tcp, http, http2, grpc]
        version_added: 0.3.0
      mode:
        description:
          V(mesh) publishes the port on every node. V(host) publishes it only on nodes that run a
          task of the service.
        type: str
        choices: [mesh, host]
        default: mesh
      name:
        description: Name of the port.
        type: str
        default: ""
  affinity:
    description:
      - Session affinity. With V(source), connections from the same client address go to the same
        task as long as the set of tasks does not change. With V(none), each connection can go to
        any task.
    type: str
    choices: [none, source]
  allow_from:
    description:
      - Clients that may connect to the service, in addition to its own tasks and the nodes. Entries
        are service names, or IPv4 or IPv6 addresses or networks. Replaces the current list.
      - Published ports accept connections only from the listed addresses and networks. If the list
        has only service names, they accept none.
      - If the list is empty, the cluster's O(warren.core.warren_cluster#module:default_access)
        applies, and published ports accept all clients.
      - Removing an entry does not close established connections.
    type: list
    elements: str
  health:
    description:
      - Health check that determines whether a task may receive traffic. Requires exactly one of
        O(health.http), O(health.tcp) and O(health.exec). Replaces the entire current health check,
        and an empty dictionary removes it.
      - An unhealthy task stops receiving traffic and is restarted according to O(restart). A
        service with a health check counts as running once its tasks are healthy.
    type: dict
    suboptions:
      http:
        description: Sends an HTTP GET request to the task's address. Redirects are not followed.
        type: dict
        suboptions:
          path:
            description: Path to request.
            type: str
            default: /
          port:
            description: Port to check. V(0) means the target of the service's first TCP port.
            type: int
            default: 0
          headers:
            description:
              Headers to send with the request. A C(Host) header overrides the default, which is the
              task's address.
            type: dict
          status:
            description: Status codes that count as success, for example V(200-299,404).
            type: str
            default: 200-399
      tcp:
        description:
          Opens a TCP connection to the task. The check succeeds if the connection is accepted.
        type: dict
        suboptions:
          port:
            description: Port to check. V(0) means the target of the service's first TCP port.
            type: int
            default: 0
      exec:
        description:
          Runs a command in the task's container. The check succeeds if the command exits with code
          0.
        type: dict
        suboptions:
          command:
            description: The command and its arguments. It is not processed by a shell.
            type: list
            elements: str
            required: true
      interval:
        description: Interval between checks, for example V(500ms).
        type: str
        default: 5s
      timeout:
        description: Timeout for each check.
        type: str
        default: 2s
      retries:
        description: Number of consecutive failed checks after which a task is unhealthy.
        type: int
        default: 3
      start_period:
        description:
          Time after the start during which failed checks are ignored. It ends early with the first
          successful check.
        type: str
        default: 0s
      success_threshold:
        description: Number of consecutive successful checks after which a started task is healthy.
        type: int
        default: 1
  resources:
    description:
      Resource limits and reservations of each task. Replaces all current resource settings.
    type: dict
    suboptions:
      limits:
        description: Maximum resources that a task may use. Zero means no limit.
        type: dict
        suboptions:
          memory:
            description: Amount of memory, in bytes or with a unit, such as V(256MiB).
            type: str
          cpus:
            description: Number of CPUs, such as V(0.5).
            type: float
          pids:
            description: Maximum number of processes and threads.
            type: int
      reservations:
        description:
          Resources that the scheduler reserves for a task. They must not exceed the limits.
        type: dict
        suboptions:
          memory:
            description: Amount of memory, in bytes or with a unit, such as V(256MiB).
            type: str
          cpus:
            description: Number of CPUs, such as V(0.5).
            type: float
          gpus:
            description:
              Number of NVIDIA GPUs for each task, or V(all) for all GPUs of its node. This is short
              for the entry C(nvidia.com/gpu) in O(resources.reservations.devices).
            type: str
            version_added: 0.3.0
          devices:
            description:
              Number of devices for each task, or V(all), by CDI kind, such as C(amd.com/gpu). No
              two tasks get the same device.
            type: dict
            version_added: 0.3.0
  restart:
    description:
      Restart policy, which applies when the process of a task exits. Replaces the entire current
      policy.
    type: dict
    suboptions:
      condition:
        description: Condition under which the task is restarted.
        type: str
        choices: [any, on_failure, none]
        default: any
      delay:
        description: Delay before the first restart, for example V(500ms) or V(2m30s).
        type: str
        default: 1s
      backoff:
        description: Factor by which the delay increases with each further restart.
        type: float
        default: 2
      max_delay:
        description: Maximum delay between restarts.
        type: str
        default: 1m
      max_attempts:
        description:
          - Number of restarts within O(restart.window) after which the task has permanently failed.
            V(0) means no limit.
        type: int
        default: 0
      window:
        description:
          If the process runs for longer than this, the restart count and the delay are reset.
        type: str
        default: 10m
  placement:
    description:
      Scheduling rules that determine where tasks may run. Replaces all current placement settings.
    type: dict
    suboptions:
      constraints:
        description:
          - Conditions that a node must satisfy, such as C(node.labels.zone == north) or C(node.name
            != m1).
          - The left side can be C(node.name), C(node.role), C(node.arch) or C(node.labels.<key>).
          - Version 0.2.0 added C(node.os), C(node.os_version) and C(node.kernel), and more
            operators such as C(in) and C(like).
        type: list
        elements: str
      max_per_node:
        description: Maximum number of tasks of the service per node. V(0) means no limit.
        type: int
        default: 0
      spread:
        description:
          Node attributes to spread the tasks evenly across, such as C(node.labels.zone). Each
          further entry spreads tasks within the previous one, for example across the racks of each
          zone.
        type: list
        elements: str
        version_added: 0.2.0
      pack:
        description:
          Whether to fill one node after another (bin packing) instead of distributing the tasks
          evenly.
        type: bool
        default: false
        version_added: 0.2.0
      with:
        description:
          Services that must have a task on the same node (affinity). Tasks stay pending until such
          a node exists.
        type: list
        elements: str
        version_added: 0.2.0
      apart_from:
        description:
          Services that must not have a task on the same node (anti-affinity). The rule also applies
          to the tasks of those services.
        type: list
        elements: str
        version_added: 0.2.0
      ranking:
        description:
          Name of the ranking whose scores and exclusions new tasks follow. See
          M(warren.core.warren_ranking).
        type: str
        version_added: 0.3.0
      ranking_required:
        description:
          Whether new tasks stay pending while the ranking is missing or has expired. By default,
          they are placed without it.
        type: bool
        version_added: 0.3.0
  pull:
    description: Pull policy, which determines whether the image is pulled before a task starts.
    type: str
    choices: [missing, always, never]
  registry_secret:
    description:
      - Name of the secret with the registry credentials for pulling the image. If empty, no
        credentials are used.
      - Create the secret with M(warren.core.warren_secret).
      - Its value must be a JSON object with V(username) and V(password), or a Docker
        C(config.json).
      - A new value of the secret is used from the next pull on, and does not restart any task.
    type: str
  stop_signal:
    description:
      - Signal that is sent to stop the process, such as V(SIGTERM), V(SIGRTMIN+3) or V(15).
      - If empty, the image's stop signal is used.
    type: str
  stop_grace_period:
    description:
      Time that the process has to exit after the stop signal before it is killed, for example
      V(10s).
    type: str
  drain_delay:
    description:
      - Delay between the removal of a task from load balancing on all nodes and its stop signal.
        Applies only to services with ports.
    type: str
  labels:
    description:
      Labels of the service, as metadata for users and tools. Replaces all current labels.
    type: dict
extends_documentation_fragment:
  - warren.core.files
  - warren.core.mounts
  - warren.core.service
  - warren.core.update
  - warren.core.build
  - warren.core.connection
  - warren.core.wait
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster performs a dry run.
  diff_mode:
    support: full
    details:
      - Shows the changed fields, followed by the rollout plan. The plan lists which task is
        replaced on which node in each batch, the lowest capacity during the rollout, whether there
        are enough resources, and anything that would block it.
      - For secrets, shows only that they changed.
  idempotent:
    support: partial
    details:
      - O(state=restarted) restarts the service in every run.
seealso:
  - module: warren.core.warren_apply
  - module: warren.core.warren_rollout
  - module: warren.core.warren_service_info
"""

EXAMPLES = r"""
- name: Deploy a web service and publish it on port 80 of every node
  warren.core.warren_service:
    name: web
    image: registry.example/web:1.5
    replicas: 3
    ports:
      - {name: http, target: 8080, published: 8080}
    health:
      http: {path: /healthz}
      interval: 2s
    env:
      LOG_LEVEL: info
    resources:
      limits: {memory: 256MiB, cpus: 0.5}
      reservations: {memory: 64MiB}
  register: web

- name: Scale the service to five replicas and keep its other settings
  warren.core.warren_service:
    name: web
    replicas: 5

- name: Update to 1.6 with a canary at 10 and then 50 percent of the traffic
  warren.core.warren_service:
    name: web
    image: registry.example/web:1.6
    update:
      strategy: canary
      steps:
        - {weight: 10, duration: 2m}
        - {weight: 50, duration: 5m}
      analysis:
        - name: errors
          prometheus:
            url: http://prometheus.example:9090
            query: sum(rate(http_errors[1m])) / sum(rate(http_requests[1m]))
            max: 0.01
    wait_timeout: 900

- name: Start an update to 1.7 without waiting for it
  warren.core.warren_service:
    name: web
    image: registry.example/web:1.7
    wait: false
  register: web

- name: Pass the rollout ID to later jobs in the workflow
  ansible.builtin.set_stats:
    data:
      rollout_id: "{{ web.rollout_id }}"

- name: Remove the service
  warren.core.warren_service:
    name: web
    state: absent
"""

RETURN = r"""
service:
  description:
    - The service with all its options, as stored in the cluster. In check mode, it includes the
      changes that would be made.
  returned: always, unless the module fails before reading it
  type: dict
  contains:
    name:
      description: Name of the service.
      type: str
      returned: always
    version:
      description:
        Version of the service, which increases with every change. Use it for O(expected_version).
      type: int
      returned: when the service exists
    revision:
      description:
        - Revision of the task template. Changing replicas, ports or labels does not create a new
          revision.
      type: int
      returned: when the service exists
    status:
      description:
        - The task counts C(desired), C(running), C(up_to_date), C(failing) and C(complete),
          together with C(converged) and C(reason).
        - For an autoscaled service, C(autoscale) has the current C(metrics), the C(recommended)
          count, a C(message) with the reason, any lasting C(problem), and the C(last_step).
      type: dict
      returned: when the service exists
tasks:
  description: The tasks of the service. Tasks that should be running are listed first.
  returned: always, unless the module fails before reading it
  type: list
  elements: dict
  sample:
    - name: web.1
      id: web-1-k3x7q
      slot: 1
      revision: 2
      node: m2
      desired: running
      state: running
      since: "2026-01-01T12:00:00.000Z"
      message: ""
      address: 10.88.1.2
      health: healthy
endpoints:
  description: Addresses at which the service's published ports are reachable.
  returned: always, unless the module fails before reading it
  type: list
  elements: str
  sample: ["10.77.0.11:80", "10.77.0.12:80"]
routes:
  description:
    The routes of the service, each with any C(problems) that prevent it from serving requests.
  returned: always, unless the module fails before reading it
  type: list
  elements: dict
changes:
  description: The fields that changed. Secret values are shown as V((hidden\)).
  returned: on success, and if waiting fails
  type: list
  elements: dict
  sample: [{path: replicas, before: "2", after: "3"}]
plan:
  description:
    The planned task changes, as lines of text. The cluster also computes them in check mode.
  returned: on success, and if waiting fails
  type: list
  elements: str
  sample:
    - "batch 1       slot 1  replace on m1 (start first)"
    - "lowest capacity 3/3, at least 3 (min_healthy)"
    - "room  cpus 8 of 12, memory 6 of 12 GiB free on 3 nodes: enough"
rollout:
  description:
    - The latest rollout of the service, whether finished or not, as M(warren.core.warren_rollout)
      returns it. Empty if there has been none.
  returned: always, unless the module fails before reading it
  type: dict
rollout_id:
  description:
    - ID of the rollout that this change started or that is in progress. Empty if there is none.
  returned: on success, and if waiting fails
  type: str
  sample: web-r5-k3x7q
rollout_plan:
  description:
    - The content of C(plan) as structured data. Empty if no rollout is started.
  returned: on success, and if waiting fails
  type: dict
logs:
  description:
    - The last log lines of the tasks that caused a rollout to fail. They are also included in
      C(msg).
  returned: when a rollout failed
  type: list
  elements: dict
  sample: [{name: web.1, node: m2, lines: ["KeyError: DATABASE_URL"]}]
builds:
  description:
    - The images that have a C(build) key, each with C(image), C(digest), C(source_hash),
      C(platforms), C(built), C(changed) and C(sent_bytes).
    - In check mode, C(built) says whether the image would be built. Its C(digest) is then empty.
  returned: on success, if O(state=present)
  type: list
  elements: dict
  version_added: 0.3.0
exposure:
  description: What the change makes reachable or readable, one line each.
  returned: if there is any
  type: list
  elements: str
  version_added: 0.4.0
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(Conflict), V(Unavailable) or
      V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(web.ports[0].target), if the error concerns one.
  returned: failure
  type: str
"""

from datetime import timedelta
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import builds, stops
from ansible_collections.warren.core.plugins.module_utils.api.diffs import to_yaml
from ansible_collections.warren.core.plugins.module_utils.api.service_arguments import (
    SERVICE_ARGUMENTS,
)
from ansible_collections.warren.core.plugins.module_utils.api.services import (
    EMPTY_RESULT,
    current,
    deploy,
)
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    WAIT_ARGUMENTS,
    WarrenModule,
    fail,
    run,
)

try:
    from warren.client import dry_run, restarts, waits
    from warren.model.errors import InvalidInput, NotFound
    from warren.model.manifest import parse_service, service_to_dict
except ImportError as error:
    imports.failed(error)

_NO_ROLLOUT: dict[str, Any] = {"changes": [], "plan": [], "rollout_id": "", "rollout_plan": {}}


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            "state": {
                "type": "str",
                "choices": ["present", "absent", "restarted", "stopped", "started"],
                "default": "present",
            },
            "expected_version": {"type": "int", "default": 0},
            "build": {"type": "raw"},
            **SERVICE_ARGUMENTS,
            **builds.BUILD_ARGUMENTS,
            **WAIT_ARGUMENTS,
        }
    )
    states = {"present": present, "absent": absent, "restarted": restarted}
    run(module, lambda: states.get(module.params["state"], stopped_or_started)(module))


def present(module: WarrenModule) -> dict[str, Any]:
    """Creates or updates the service."""
    manifest = _manifest(module.params)
    if any("build" in each for each in (manifest, *manifest.get("sidecars", ()))):
        return _build_and_deploy(module, manifest)
    spec, fields = parse_service(manifest, partial=True)
    with module.client() as client:
        return builds.with_results(deploy(module, client, spec, fields), ())


def _build_and_deploy(module: WarrenModule, manifest: dict[str, Any]) -> dict[str, Any]:
    from warren.client import declaration_files
    from warren.model import declarations

    declaration = declarations.parse({"services": [manifest]}, declaration_files.read)
    with module.client() as client:
        declaration, images = builds.prepare(module, client, declaration, declarations.Ownership())
        (service,) = declaration.services
        result = deploy(module, client, service.spec, service.fields, images)
    return builds.with_results(result, images)


def restarted(module: WarrenModule) -> dict[str, Any]:
    """Restarts the service and optionally waits until all its tasks are replaced."""
    name, version = module.params["name"], module.params["expected_version"]
    _require_no_changes(module)
    with module.client() as client:
        result = planned = restarts.request(client, name, expected_version=version, dry_run=True)
        if not module.check_mode:
            result = restarts.request(client, name, expected_version=version)
        for warning in dry_run.plan_warnings(planned.plan):
            module.warn(warning)
        if result.changed and module.params["wait"] and not module.check_mode:
            _wait(module, client, waits.wait_service)
        return {
            **current(client, client.get_service(name)),
            **_NO_ROLLOUT,
            "changed": result.changed,
            "plan": list(planned.plan),
            "diff": {"prepared": "".join(f"{line}\n" for line in planned.plan)},
        }


def stopped_or_started(module: WarrenModule) -> dict[str, Any]:
    """Stops or starts the service, and optionally waits for its tasks."""
    name = module.params["name"]
    _require_no_changes(module)
    if module.params["expected_version"]:
        raise InvalidInput("cannot be used to stop or start a service", path="expected_version")
    with module.client() as client:
        result = stops.act(module, client, [client.get_service(name)])
        return {
            **current(client, client.get_service(name)),
            **_NO_ROLLOUT,
            "changed": result["changed"],
            "plan": [line for each in result["services"] for line in each["plan"]],
            "diff": result["diff"],
        }


def _require_no_changes(module: WarrenModule) -> None:
    if option := next((key for key in _manifest(module.params) if key != "name"), ""):
        raise InvalidInput(f"cannot be used with state: {module.params['state']}", path=option)


def absent(module: WarrenModule) -> dict[str, Any]:
    """Removes the service and optionally waits until its tasks are gone."""
    name = module.params["name"]
    empty = {**EMPTY_RESULT, **_NO_ROLLOUT}
    with module.client() as client:
        try:
            view = client.get_service(name)
        except NotFound:
            return {"changed": False, **empty}
        deleted = client.delete_service(
            name,
            expected_version=module.params["expected_version"],
            dry_run=module.check_mode,
        )
        for warning in dry_run.plan_warnings(deleted.plan):
            module.warn(warning)
        if module.params["wait"] and not module.check_mode:
            _wait(module, client, waits.wait_service_gone)
        spec = module.redacted(service_to_dict(view.service.spec))
        before = to_yaml(spec) if deleted.changed else ""
        return {
            **empty,
            **(current(client, view) if module.check_mode else {}),
            "changed": deleted.changed,
            "plan": list(deleted.plan),
            "diff": {
                "before_header": f"service {name}",
                "after_header": f"service {name}",
                "before": before,
                "after": "",
                "prepared": "".join(f"{line}\n" for line in deleted.plan),
            },
        }


def _wait(module: WarrenModule, client: Any, wait: Any) -> None:
    timeout = timedelta(seconds=module.params["wait_timeout"])
    try:
        wait(client, module.params["name"], timeout=timeout)
    except waits.ServiceWaitFailed as error:
        last = current(client, error.view) if error.view else {}
        fail(module, error, **last)


def _manifest(params: dict[str, Any]) -> dict[str, Any]:
    """Builds a manifest from the given options. Ansible treats null and omitted options alike."""
    given = {
        name: params[name] for name in (*SERVICE_ARGUMENTS, "build") if params[name] is not None
    }
    return {"name": params["name"], **given}


if __name__ == "__main__":
    main()
