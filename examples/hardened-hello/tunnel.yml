---
# Publishes the service `hello` through a Cloudflare tunnel. See docs/networking/cloudflare-tunnel.md.
#
#   CLOUDFLARE_API_TOKEN=… warren playbook tunnel.yml -e zone=example.com -e credentials_file=tunnel.json
- name: Publish the service through a Cloudflare tunnel
  hosts: localhost
  gather_facts: false
  roles:
    - role: warren.core.cloudflared
      warren_cloudflared_credentials: "{{ lookup('ansible.builtin.file', credentials_file) }}"
      warren_cloudflared_ingress:
        - {hostname: "hello.{{ zone }}", service: "http://hello:8080"}
        - {service: "http_status:404"}
      warren_cloudflared_api_token: "{{ lookup('ansible.builtin.env', 'CLOUDFLARE_API_TOKEN') }}"
      warren_cloudflared_zones: ["{{ zone }}"]
      warren_cloudflared_waf_rules:
        - name: Allow only GET and HEAD for hello
          expression: starts_with(http.host, "hello.{{ zone }}") and not http.request.method in {"GET" "HEAD"}
          action: block
