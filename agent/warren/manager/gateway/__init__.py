"""The manager's HTTPS gateway for browsers and scripts, enabled by the cluster's gateway port.

It uses the same router as gRPC, so authorization, forwarding and retries work the same way.

- `dashboard`: the web interface
"""
