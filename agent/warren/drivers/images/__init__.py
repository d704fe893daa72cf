"""Transfers pushed images between nodes."""
