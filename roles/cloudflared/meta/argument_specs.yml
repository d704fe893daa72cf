---
argument_specs:
  main:
    short_description: Run a Cloudflare tunnel as a service
    description:
      - >-
        Validates the ingress rules, deploys cloudflared to the cluster, and manages the tunnel's DNS records and
        WAF rules. It runs once, on the control node.
    author: [The Warren authors]
    options:
      warren_cloudflared_name: &name
        description: >-
          The name of the tunnel's service, secret and config.
        type: str
        default: cloudflared
      warren_cloudflared_credentials: &credentials
        description: >-
          The contents of the JSON file that `cloudflared tunnel create` writes. Keep it in Ansible Vault.
        type: raw
        default: ""
        no_log: true
      warren_cloudflared_ingress:
        description: >-
          The tunnel's ingress rules, in cloudflared's format. The last rule must match all requests.
        type: raw
        default: []
      warren_cloudflared_origin_request:
        description: >-
          The `originRequest` settings for all rules.
        type: raw
        default: {}
      warren_cloudflared_image:
        description: >-
          The image, whose entrypoint must be cloudflared.
        type: str
        default: docker.io/cloudflare/cloudflared:2026.8.2
      warren_cloudflared_replicas:
        description: >-
          The number of replicas. Each has its own connections to Cloudflare.
        type: int
        default: 2
      warren_cloudflared_protocol:
        description: >-
          The protocol to Cloudflare: `auto`, `quic`, or `http2` where outbound UDP is blocked.
        type: str
        default: auto
        choices: [auto, quic, http2]
      warren_cloudflared_service:
        description: >-
          Further keys of the service's manifest, such as `placement`. They override the role's own.
        type: raw
        default: {}
      warren_cloudflared_wait_timeout: &wait_timeout
        description: >-
          The time in seconds that the replicas have to connect to Cloudflare.
        type: int
        default: 300
      warren_cloudflared_api_token: &api_token
        description: >-
          The API token for DNS records and WAF rules. If empty, the role does not call Cloudflare's API.
        type: str
        default: ""
        no_log: true
      warren_cloudflared_zones: &zones
        description: >-
          The zones whose DNS records and WAF rules the role manages, such as `example.com`.
        type: raw
        default: []
      warren_cloudflared_waf_rules:
        description: >-
          The WAF custom rules for each zone, with `name`, `expression` and `action`.
        type: raw
        default: []
      warren_cloudflared_replace_records:
        description: >-
          Whether to delete existing A, AAAA and CNAME records of the tunnel's host names.
        type: bool
        default: false
      warren_cloudflared_api_url: &api_url
        description: >-
          The base URL of Cloudflare's API.
        type: str
        default: https://api.cloudflare.com/client/v4

  absent:
    short_description: Remove a tunnel's DNS records, service and WAF rules
    description:
      - The tunnel itself remains in the Cloudflare account.
    author: [The Warren authors]
    options:
      warren_cloudflared_name: *name
      warren_cloudflared_credentials: *credentials
      warren_cloudflared_wait_timeout: *wait_timeout
      warren_cloudflared_api_token: *api_token
      warren_cloudflared_zones: *zones
      warren_cloudflared_api_url: *api_url
