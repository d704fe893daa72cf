"""The code that the test suites share: hosts, clusters, images, load and the in-memory manager."""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
