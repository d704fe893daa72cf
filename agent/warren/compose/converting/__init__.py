"""Converts a Compose project to manifests, with diagnostics for keys that behave differently.

- `proxies`: replaces a project's reverse proxy with routes
"""

from warren.compose.converting.diagnostics import Diagnostic as Diagnostic
from warren.compose.converting.diagnostics import format_note as format_note
from warren.compose.converting.projects import ConvertedProject as ConvertedProject
from warren.compose.converting.projects import convert as convert
