---
# The name of the tunnel's service, secret and config.
warren_cloudflared_name: cloudflared
# The contents of the JSON file that `cloudflared tunnel create` writes. Keep it in Ansible Vault.
warren_cloudflared_credentials: ""
# The tunnel's ingress rules, in cloudflared's format. The last rule must match all requests.
warren_cloudflared_ingress: []
# The `originRequest` settings for all rules.
warren_cloudflared_origin_request: {}
# The image, whose entrypoint must be cloudflared.
warren_cloudflared_image: docker.io/cloudflare/cloudflared:2026.8.2
# The number of replicas. Each has its own connections to Cloudflare.
warren_cloudflared_replicas: 2
# The protocol to Cloudflare: `auto`, `quic`, or `http2` where outbound UDP is blocked.
warren_cloudflared_protocol: auto
# Further keys of the service's manifest, such as `placement`. They override the role's own.
warren_cloudflared_service: {}
# The time in seconds that the replicas have to connect to Cloudflare.
warren_cloudflared_wait_timeout: 300
# The API token for DNS records and WAF rules. If empty, the role does not call Cloudflare's API.
warren_cloudflared_api_token: ""
# The zones whose DNS records and WAF rules the role manages, such as `example.com`.
warren_cloudflared_zones: []
# The WAF custom rules for each zone, with `name`, `expression` and `action`.
warren_cloudflared_waf_rules: []
# Whether to delete existing A, AAAA and CNAME records of the tunnel's host names.
warren_cloudflared_replace_records: false
# The base URL of Cloudflare's API.
warren_cloudflared_api_url: https://api.cloudflare.com/client/v4
