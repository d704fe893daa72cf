---
__cloudflared_answers: >-
  {{ lookup('warren.core.answers', warren_cloudflared_ingress=[], warren_cloudflared_origin_request={},
            warren_cloudflared_service={}, warren_cloudflared_zones=[], warren_cloudflared_waf_rules=[]) }}
__cloudflared_tunnel: >-
  {{ __cloudflared_answers.warren_cloudflared_ingress | warren.core.cloudflared_tunnel(
       warren_cloudflared_credentials,
       origin_request=__cloudflared_answers.warren_cloudflared_origin_request,
       host_network=__cloudflared_answers.warren_cloudflared_service.network_mode | default('') == 'host') }}
__cloudflared_uses_api: "{{ warren_cloudflared_api_token | length > 0 }}"
__cloudflared_owner: "tunnel-{{ warren_cloudflared_name }}"

__cloudflared_service:
  name: "{{ warren_cloudflared_name }}"
  image: "{{ warren_cloudflared_image }}"
  replicas: "{{ warren_cloudflared_replicas | int }}"
  args:
    - tunnel
    - --config=/etc/cloudflared/config.yml
    - --metrics=0.0.0.0:20241
    - --protocol={{ warren_cloudflared_protocol }}
    - run
    - --credentials-file=/run/secrets/tunnel.json
  user: "65532:65532"
  secrets: [{name: "{{ warren_cloudflared_name }}", target: tunnel.json, uid: 65532, gid: 65532}]
  configs: [{name: "{{ warren_cloudflared_name }}", target: /etc/cloudflared/config.yml}]
  # /ready succeeds while the replica has a connection to Cloudflare. The replica reconnects by itself, so it
  # is restarted only after a minute without one.
  health: {http: {path: /ready, port: 20241}, interval: 10s, retries: 6}
  # The metrics port also serves the configuration and a profiler, so other services must not reach it.
  allow_from: ["{{ warren_cloudflared_name }}"]
  # cloudflared completes open requests for up to 30 seconds.
  stop_grace_period: 35s
  resources: {limits: {memory: 512MiB}}
  security: {hardened: true}
