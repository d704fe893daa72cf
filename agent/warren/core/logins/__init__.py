"""Decides who may sign in with an identity provider, and with which permissions."""
