"""Sends HTTP requests to systems outside the cluster."""
