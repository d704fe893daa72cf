"""Contains what the ingress and the proxies of tasks share, because both run HAProxy."""
