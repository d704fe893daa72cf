"""Reads and builds container images on the control node, with Docker, Podman or buildah."""
