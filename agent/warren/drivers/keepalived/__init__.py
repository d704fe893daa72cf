"""Operates keepalived, which moves floating addresses between the ingress nodes."""
