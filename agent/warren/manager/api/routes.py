"""Applies and deletes standalone routes, and gets and lists routes of every kind."""

from dataclasses import replace
from functools import partial
from typing import Any

from warren.api import convert, warren_pb2
from warren.core.specs import assumptions, route_specs
from warren.core.specs.merging import SpecEdit
from warren.core.views import routes as known_routes
from warren.manager import time_slices
from warren.manager.api import route_certificates
from warren.manager.api.kind_api import KindApi
from warren.manager.api.writes import (
    Decide,
    WriteIntent,
    WriteOptions,
    apply_intent,
)
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Sessions
from warren.manager.workers.task_files import SecretDecryptor
from warren.model import kinds
from warren.model.routes import NamedRoute
from warren.model.services import ServiceSpec
from warren.state import routes
from warren.state.cluster import ClusterState
from warren.state.commands import PutRoute


class RoutesApi(KindApi):
    """Handles the route RPCs."""

    kind = kinds.ROUTE
    apply_route = KindApi.apply

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        super().__init__(context)
        self._sessions = sessions
        self._decryptor = SecretDecryptor(context.keyring)

    def decider(self, request: warren_pb2.ApplyRouteRequest) -> Decide[warren_pb2.RouteApplied]:
        """Returns the function that decides the request on a given state."""
        given = convert.from_message(request.spec, NamedRoute)
        planned_services = [convert.from_message(each, ServiceSpec) for each in request.foreseen]

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.RouteApplied]:
            stored = state.routes.get(given.name)
            version = options.require_stored(stored, f"route {given.name}")
            before = stored.spec if stored is not None else None
            after = route_specs.merge(before, given, request.fields)
            seen = state
            missing: tuple[str, ...] = ()
            if options.dry_run:
                seen = assumptions.assume_services(state, planned_services, self._context.now())
            if options.dry_run and request.foresee:
                seen, missing = assumptions.assume_route_dependencies(
                    seen, after, self._context.now()
                )
            route_specs.check_standalone(after, seen)
            wanted, known = (routes.standalone(after, after.name),), (before,) if before else ()
            route_certificates.check(self._decryptor, state, wanted, known)
            command = PutRoute(
                spec=after,
                expected_version=options.expected_version or version,
                now=self._context.now(),
            )
            edit = SpecEdit(before=before, after=after, version=version)
            warnings = (*missing, *known_routes.warnings(seen, after))
            respond = partial(warren_pb2.RouteApplied, warnings=warnings)
            return replace(apply_intent(edit, command, "route", respond), assumed=seen)

        return decide

    async def get_route(
        self, request: warren_pb2.GetRouteRequest, caller: ApiCaller
    ) -> warren_pb2.RouteView:
        state = await self._context.read(stale=request.stale)
        reports, carried = self._sessions.edge_reports(), self._sessions.edge_applied_indexes()
        found = known_routes.view(state, request.name, self._context.now(), reports, carried)
        view: warren_pb2.RouteView = convert.to_message(found)
        return view

    async def list_routes(
        self, request: warren_pb2.ListRoutesRequest, caller: ApiCaller
    ) -> warren_pb2.ListRoutesResponse:
        state = await self._context.read(stale=request.stale)
        reports, carried = self._sessions.edge_reports(), self._sessions.edge_applied_indexes()
        views = known_routes.views(state, self._context.now(), reports, carried)
        messages = await time_slices.map_sliced(convert.to_message, views)
        return warren_pb2.ListRoutesResponse(routes=messages)

    async def delete_route(self, request: warren_pb2.DeleteRouteRequest, caller: ApiCaller) -> Any:
        response = await self.delete(request, caller)
        if not response.changed:
            route_specs.check_not_in_service(self._context.store.state, request.name)
        return response
