# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations


class ModuleDocFragment:
    """Options that are fields of a route. Made by `tools/generate`."""

    DOCUMENTATION = r"""
options:
  host:
    description:
      - A name; *. and a name for all names right below it; or * for any other host.
    type: str
  path:
    description:
      - Whole segments; the longest that fits wins.
      - By default V(/) when the route is created.
    type: str
  strip_path:
    description:
      - Take the path off before the task sees the request.
      - By default V(false) when the route is created.
    type: bool
  port:
    description:
      - Name or target of the service's port; by default the first of TCP.
    type: str
  tls:
    description:
      - 'Auto: HTTPS with an automatic certificate; off: HTTP only; passthrough: TLS in tasks.'
      - By default V(auto) when the route is created.
    type: str
    choices:
      - auto
      - 'off'
      - passthrough
  tls_secret:
    description:
      - The secret that holds a certificate of one's own and its key, as PEM.
    type: str
  protocol:
    description:
      - 'What tasks speak: http, https, or h2 as gRPC needs it.'
      - By default V(http) when the route is created.
    type: str
    choices:
      - http
      - h2
      - https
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
      - Replaced as a whole.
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
      - By default V(none) when the route is created.
    type: str
    choices:
      - none
      - cookie
  max_requests:
    description:
      - 'Most that a task gets at once from each edge node; more wait 10 s; 0: all.'
      - From V(0) to V(100000).
      - By default V(0) when the route is created.
    type: int
  idle_timeout:
    description:
      - How long client and task may be silent, not how long a request lasts.
      - By default V(1m) when the route is created.
    type: str
  request_headers:
    description:
      - Set for the task, by name; null removes one.
      - Replaced as a whole.
    type: dict
  response_headers:
    description:
      - Set for the client, by name; null removes one.
      - Replaced as a whole.
    type: dict
  maintenance:
    description:
      - Answer 503 with a page instead of the service.
      - By default V(false) when the route is created.
    type: bool
  default_certificate:
    description:
      - Serve this route's certificate to clients without SNI or with another name.
      - By default V(false) when the route is created.
    type: bool
  client_ca_secret:
    description:
      - The secret with the CA, as PEM, of required client certificates.
    type: str
  forward_auth:
    description:
      - A service that authenticates each request.
      - Replaced as a whole.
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
      - By default V(false) when the route is created.
    type: bool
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
      - By default V(none) when the route is created.
    type: str
    choices:
      - none
      - v1
      - v2
  max_body_size:
    description:
      - 'The largest request body; larger ones get 413; 0: no limit.'
      - By default V(0) when the route is created.
    type: str
  compression:
    description:
      - Compress text responses with gzip.
      - By default V(false) when the route is created.
    type: bool
  hsts:
    description:
      - Send Strict-Transport-Security over HTTPS.
      - Replaced as a whole.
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
      - Replaced as a whole.
    type: dict
  service:
    description:
      - That answers.
    type: str
  redirect:
    description:
      - The address that clients are sent to instead, path and query kept.
    type: str
"""
