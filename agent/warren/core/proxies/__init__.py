"""Decides which calls the sidecar proxy of each task accepts and makes."""
