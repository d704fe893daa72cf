# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations


class ModuleDocFragment:
    """Options that are fields of a service. Made by `tools/generate`."""

    DOCUMENTATION = r"""
options:
  oom_score_adj:
    description:
      - 'Which tasks the kernel ends first when the host''s memory runs out: the highest.'
      - From V(-1000) to V(1000).
      - By default V(0) when the service is created.
    type: int
    version_added: 0.2.0
  init:
    description:
      - Reap processes that have lost their parent.
      - By default V(false) when the service is created.
    type: bool
    version_added: 0.2.0
  hostname:
    description:
      - What tasks call themselves, instead of web.1.
    type: str
    version_added: 0.2.0
  extra_hosts:
    description:
      - Addresses by name, for the /etc/hosts of tasks.
      - Replaced as a whole.
    type: dict
    version_added: 0.2.0
  security:
    description:
      - What tasks may do.
      - Replaced as a whole.
    type: dict
    version_added: 0.2.0
    suboptions:
      hardened:
        description:
          - 'What suits most services: a read-only root, hardly any capabilities.'
        type: bool
        default: false
      read_only:
        description:
          - Tasks can write to their mounts only.
        type: bool
      no_new_privileges:
        description:
          - No program gives rights that its caller lacks, as sudo does; unless false.
        type: bool
      capabilities:
        description:
          - Of the processes of tasks.
        type: dict
        suboptions:
          add:
            description:
              - Capabilities besides the usual ones, such as NET_ADMIN.
            type: list
            elements: str
          drop:
            description:
              - 'Usual capabilities that tasks do not get; ALL: none but those of add.'
            type: list
            elements: str
      seccomp:
        description:
          - 'System calls that may be made: default, unconfined, or the name of a config.'
        type: str
      sysctls:
        description:
          - Settings of the kernel, for the task alone.
        type: dict
      ulimits:
        description:
          - 'Limits of each process, such as nofile: 65536, or 1024:4096 for soft and hard.'
        type: dict
      devices:
        description:
          - Devices of the node.
        type: list
        elements: dict
        suboptions:
          path:
            description:
              - Of the device on its node.
            type: str
          target:
            description:
              - 'Its path in the container; empty: the same.'
            type: str
          read_only:
            description:
              - Tasks may not write to it.
            type: bool
            default: false
      privileged:
        description:
          - Tasks may do what root of their node may.
        type: bool
        default: false
      apparmor:
        description:
          - 'The AppArmor profile: default, unconfined, or one that is loaded on the node.'
        type: str
  architectures:
    description:
      - Processors that the image has a build for, such as amd64; by default what its registry says
        when the image changes.
    type: list
    elements: str
    version_added: 0.2.0
  stack:
    description:
      - 'The application that it is a part of: its tasks find services of the same stack by short
        names, shop-db as db.'
    type: str
    version_added: 0.2.0
  hostname_aliases:
    description:
      - Further names that each task resolves to its own address.
    type: list
    elements: str
    version_added: 0.2.0
  resolve:
    description:
      - Asks the registry for the digest of the image's tag at each apply, and runs that.
      - By default V(false) when the service is created.
    type: bool
    version_added: 0.2.0
  priority:
    description:
      - Whose tasks get a place first when there is little room.
      - By default V(normal) when the service is created.
    type: str
    choices:
      - low
      - normal
      - high
    version_added: 0.2.0
  preempts:
    description:
      - A task that finds no place may take that of tasks with a lower priority.
      - By default V(false) when the service is created.
    type: bool
    version_added: 0.2.0
  job:
    description:
      - How a service of mode job runs.
      - Replaced as a whole.
    type: dict
    version_added: 0.2.0
    suboptions:
      completions:
        description:
          - How many tasks of a run must succeed, each in its slot.
          - From V(1) to V(10000).
        type: int
        default: 1
      parallelism:
        description:
          - How many tasks of a run there are at a time.
          - From V(1) to V(10000).
        type: int
        default: 1
      backoff_limit:
        description:
          - How many failures a run survives, all its tasks together, refused starts too.
          - From V(0) to V(1000000).
        type: int
        default: 3
      deadline:
        description:
          - 'A run that takes longer is stopped, and has failed; 0: never.'
        type: str
        default: 0s
      keep_for:
        description:
          - How long the tasks of an ended run stay, with their logs.
        type: str
        default: 7d
      on_lost:
        description:
          - 'What follows when the node of a task is lost: another task, so that work may be done
            twice (retry), or the end of the run (fail).'
        type: str
        choices:
          - retry
          - fail
        default: retry
      schedule:
        description:
          - 'When it runs by itself: five fields as in cron (0 3 * * MON-FRI), or one of @hourly,
            @daily, @weekly, @monthly, @yearly; empty: only when it is asked to.'
        type: str
      time_zone:
        description:
          - The zone of the schedule, such as Europe/Berlin.
        type: str
        default: UTC
      concurrency:
        description:
          - 'When a run is to begin and another goes on: both run (allow), the new one is left out
            (forbid), or the old one is stopped (replace).'
        type: str
        choices:
          - allow
          - forbid
          - replace
        default: allow
      starting_deadline:
        description:
          - 'A scheduled run that could not begin within this time is left out; 0: never.'
        type: str
        default: 0s
      paused:
        description:
          - The schedule rests; what it leaves out meanwhile is not made up for.
        type: bool
        default: false
      history:
        description:
          - How many ended runs are kept.
          - From V(1) to V(1000).
        type: int
        default: 10
  routes:
    description:
      - Hosts and paths whose requests edge nodes pass to the service.
      - Replaced as a whole.
    type: list
    elements: dict
    version_added: 0.2.0
    suboptions:
      host:
        description:
          - A name; *. and a name for all names right below it; or * for any other host.
        type: str
      path:
        description:
          - Whole segments; the longest that fits wins.
        type: str
        default: /
      strip_path:
        description:
          - Take the path off before the task sees the request.
        type: bool
        default: false
      port:
        description:
          - Name or target of the service's port; by default the first of TCP.
        type: str
      tls:
        description:
          - 'Auto: HTTPS with an automatic certificate; off: HTTP only; passthrough: TLS in tasks.'
        type: str
        choices:
          - auto
          - 'off'
          - passthrough
        default: auto
      tls_secret:
        description:
          - The secret that holds a certificate of one's own and its key, as PEM.
        type: str
      protocol:
        description:
          - 'What tasks speak: http, https, or h2 as gRPC needs it.'
        type: str
        choices:
          - http
          - h2
          - https
        default: http
      allow:
        description:
          - IPv4 and IPv6 networks whose clients are answered; by default all.
        type: list
        elements: str
      users_secret:
        description:
          - The secret with lines user:password, or user:hash with bcrypt or SHA-crypt.
        type: str
      rate_limit:
        description:
          - Most requests of each client.
        type: dict
        suboptions:
          requests:
            description:
              - Most that one client may send in the period.
              - From V(1) to V(1000000).
            type: int
          per:
            description:
              - The period.
            type: str
            default: 10s
      affinity:
        description:
          - 'Cookie: a client stays with its task.'
        type: str
        choices:
          - none
          - cookie
        default: none
      max_requests:
        description:
          - 'Most that a task gets at once from each edge node; more wait 10 s; 0: all.'
          - From V(0) to V(100000).
        type: int
        default: 0
      timeout:
        description:
          - How long client and task may be silent, not how long a request lasts.
        type: str
        default: 1m
      request_headers:
        description:
          - Set for the task, by name; null removes one.
        type: dict
      response_headers:
        description:
          - Set for the client, by name; null removes one.
        type: dict
      maintenance:
        description:
          - Answer 503 with a page instead of the service.
        type: bool
        default: false
      default_certificate:
        description:
          - Serve this route's certificate to clients without SNI or with another name.
        type: bool
        default: false
      client_ca_secret:
        description:
          - The secret with the CA, as PEM, of required client certificates.
        type: str
      forward_auth:
        description:
          - A service that authenticates each request.
        type: dict
        suboptions:
          service:
            description:
              - The service that authenticates requests.
            type: str
          port:
            description:
              - The target port of that service.
              - From V(1) to V(65535).
            type: int
          path:
            description:
              - The path, with an optional query, that is requested with GET.
            type: str
            default: /
          headers:
            description:
              - Headers that are copied from its response to the request.
            type: list
            elements: str
          sign_in:
            description:
              - Where clients are redirected after a 401, with the original URL in rd.
            type: str
      allow_preflight:
        description:
          - Pass CORS preflight requests to the task without authentication.
        type: bool
        default: false
      task_ca_secret:
        description:
          - With protocol https, the secret with the CA, as PEM, that verifies tasks.
        type: str
      task_server_name:
        description:
          - With protocol https, the name in tasks' certificates; by default the host.
        type: str
      proxy_protocol:
        description:
          - Send a PROXY protocol header of this version to tasks.
        type: str
        choices:
          - none
          - v1
          - v2
        default: none
      max_body_size:
        description:
          - 'The largest request body; larger ones get 413; 0: no limit.'
        type: str
        default: '0'
      compression:
        description:
          - Compress text responses with gzip.
        type: bool
        default: false
      hsts:
        description:
          - Send Strict-Transport-Security over HTTPS.
        type: dict
        suboptions:
          max_age:
            description:
              - How long browsers use HTTPS only, such as 365d.
            type: str
          include_subdomains:
            description:
              - Apply it to all names below the host.
            type: bool
            default: false
          preload:
            description:
              - Consent to the browsers' preload list.
            type: bool
            default: false
      error_pages:
        description:
          - HTML by status (403, 413, 429, 502, 503, 504) for errors of the edge node.
        type: dict
  aliases:
    description:
      - Further names by which tasks of the same stack find it.
    type: list
    elements: str
    version_added: 0.2.0
  open_ports:
    description:
      - Every port of its virtual address leads to its tasks, not just those in ports.
      - By default V(false) when the service is created.
    type: bool
    version_added: 0.2.0
"""
