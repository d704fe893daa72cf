"""The `Client` method that applies a declaration."""

from abc import abstractmethod
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from warren.api import convert, request_versions
from warren.api.declaration_requests import request_of
from warren.client.answers import DeclarationApplied
from warren.client.calls.rpc import RpcCalls
from warren.client.dry_run import dry_runs
from warren.model import update_overrides
from warren.model.declarations import Declaration, Declared, Ownership
from warren.model.errors import NotFound, PermissionDenied, Unsupported
from warren.model.leases import LeaseClaim
from warren.model.services import ServiceSpec
from warren.model.views import ClusterView, ServiceApplied, ServiceView

APPLY_TIMEOUT = 60.0
"""The timeout for a large declaration, in seconds. It needs many registry lookups and plans."""
_OVERRIDES_SINCE = request_versions.FIELDS_SINCE["ApplyServiceRequest", "update_override"]
_STORED_OVERRIDE = (
    "the strategy is stored in the service's update and applies to later rollouts too, "
    "because not all managers are upgraded yet"
)


class DeclarationCalls(RpcCalls):
    """Applies declarations, with fallbacks for managers that run an older release."""

    _timeout: float

    @abstractmethod
    def get_cluster(self) -> ClusterView: ...

    @abstractmethod
    def get_service(self, name: str) -> ServiceView: ...

    @abstractmethod
    def apply_service(
        self,
        spec: ServiceSpec,
        fields: Sequence[str],
        *,
        expected_version: int = 0,
        dry_run: bool = False,
        foresee: bool = False,
        foreseen: Sequence[ServiceSpec] = (),
    ) -> ServiceApplied: ...

    def apply_declaration(
        self,
        declaration: Declaration,
        ownership: Ownership = Ownership(),  # noqa: B008 - it is frozen
        *,
        dry_run: bool = False,
        foresee: bool = False,
        lease: LeaseClaim | None = None,
    ) -> DeclarationApplied:
        """Applies a declaration atomically. See `apply_service` for `foresee`.

        With `lease`, a change raises FailedPrecondition if the caller no longer holds that lease.
        """
        declaration.require_built()
        has_overrides = any(each.update_override for each in declaration.services)
        if (
            has_overrides
            and lease is None
            and self.get_cluster().commands_version < _OVERRIDES_SINCE
        ):
            return self._apply_with_stored_overrides(
                declaration, ownership, dry_run=dry_run, foresee=foresee
            )
        request = request_of(declaration, ownership, dry_run=dry_run, foresee=foresee)
        if lease is not None:
            request.lease.CopyFrom(convert.to_message(lease))
        try:
            timeout = max(self._timeout, min(APPLY_TIMEOUT, self._timeout * declaration.size))
            response = self._call("ApplyDeclaration", request, timeout=timeout)
        except Unsupported:
            if ownership != Ownership() or not declaration.only_services:
                raise
            return self._apply_one_by_one(declaration.services, dry_run=dry_run, foresee=foresee)
        return convert.from_message(response, DeclarationApplied)

    def try_policies(self, declaration: Declaration) -> DeclarationApplied:
        """Makes a dry run that may change the rules of admission policies, also for a deployer."""
        try:
            return self.apply_declaration(declaration, dry_run=True, foresee=True)
        except PermissionDenied:
            if not declaration.admission_policies:
                raise
        request = request_of(declaration, Ownership(), dry_run=True, foresee=True)
        request.try_policies = True
        return convert.from_message(self._call("ApplyDeclaration", request), DeclarationApplied)

    def _apply_with_stored_overrides(
        self, declaration: Declaration, ownership: Ownership, *, dry_run: bool, foresee: bool
    ) -> DeclarationApplied:
        """Applies the declaration with each `update_override` stored in its service's spec.

        Older managers do not support one-off overrides.
        """
        services = tuple(map(self._with_override_stored, declaration.services))
        applied = self.apply_declaration(
            replace(declaration, services=services), ownership, dry_run=dry_run, foresee=foresee
        )
        warned = (
            replace(each, warnings=(*each.warnings, f"{each.after.name}: {_STORED_OVERRIDE}"))
            if declared.update_override and each.changed
            else each
            for declared, each in zip(declaration.services, applied.services, strict=True)
        )
        return replace(applied, services=tuple(warned))

    def _with_override_stored(self, declared: Declared[ServiceSpec]) -> Declared[ServiceSpec]:
        if not declared.update_override:
            return declared
        name, policy = declared.spec.name, declared.spec.policy
        if "update" not in declared.fields:
            with suppress(NotFound):
                policy = self.get_service(name).service.spec.policy
        override = update_overrides.decode(declared.update_override, name)
        spec = replace(declared.spec, update=update_overrides.overridden(policy, override, name))
        return Declared(spec=spec, fields=tuple(dict.fromkeys((*declared.fields, "update"))))

    def _apply_one_by_one(
        self, services: Sequence[Declared[ServiceSpec]], *, dry_run: bool, foresee: bool
    ) -> DeclarationApplied:
        """Applies services one by one, for managers without `ApplyDeclaration`.

        A dry run of all services comes first, so that a rejection happens before any change.
        """
        specs = [(each.spec, each.fields) for each in services]
        applied = dry_runs(self.apply_service, specs, foresee=foresee)
        if not dry_run:
            applied = [self.apply_service(spec, fields) for spec, fields in specs]
        changed = any(each.changed for each in applied)
        return DeclarationApplied(changed=changed, services=tuple(applied))
