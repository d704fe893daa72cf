"""Applies declarations, written as manifests, to a manager's handlers."""

from warren.api import convert, declaration_requests
from warren.client.answers import DeclarationApplied
from warren.manager.authorization import ROOT
from warren.model import declarations, manifest_text

from tests.unit.manager.api.test_declarations import an_api


async def apply(kit, *, dry_run=False, **options):
    """Applies a declaration. `options` holds its sections and the fields of `Ownership`."""
    sections = {
        name: manifest_text.manifests_of(options.pop(name), name)
        for name in declarations.SECTIONS
        if name in options
    }
    request = declaration_requests.request_of(
        declarations.parse(sections, read=None), declarations.Ownership(**options), dry_run=dry_run
    )
    return convert.from_message(
        await an_api(kit).apply_declaration(request, ROOT), DeclarationApplied
    )
