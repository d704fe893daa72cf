"""Defines the ingress settings that apply to all routes of a cluster."""

from collections.abc import Mapping
from dataclasses import field
from typing import Annotated

from warren.model.constraints import Network, Pattern
from warren.model.field_docs import FieldDoc
from warren.model.records import dataclass
from warren.model.routes import ErrorPage
from warren.model.units import Bytes

HEADER_SIZE_MIN, HEADER_SIZE_MAX = Bytes(16 * 1024), Bytes(256 * 1024)

_UNSET = Bytes(0)
_ErrorStatus = Annotated[
    str,
    Pattern(
        "403|404|413|429|502|503|504", "one of the statuses 403, 404, 413, 429, 502, 503 and 504"
    ),
]


@dataclass(frozen=True, slots=True, kw_only=True)
class IngressSettings:
    """The `ingress` key of the cluster settings."""

    proxy_protocol_from: Annotated[
        tuple[Annotated[str, Network(ipv6=True)], ...],
        FieldDoc("networks of load balancers that send a PROXY protocol header"),
    ] = ()
    health_path: Annotated[
        str,
        Pattern(r"(/[0-9A-Za-z._~/-]+)?", "a path, such as /.well-known/edge-health"),
        FieldDoc("path that every ingress node answers with 200, for any host"),
    ] = ""
    max_header_size: Annotated[
        Bytes, FieldDoc("maximum size of request headers, from 16KiB to 256KiB; 0 means 16KiB")
    ] = _UNSET
    allow_underscores: Annotated[
        bool, FieldDoc("forward request headers that have an underscore in their name")
    ] = False
    access_log: Annotated[bool, FieldDoc("log every request, not only failed ones")] = False
    error_pages: Annotated[
        Mapping[_ErrorStatus, ErrorPage],
        FieldDoc(
            "HTML error pages by status code, used for 404 and for routes without their own page"
        ),
    ] = field(default_factory=dict)

    @property
    def header_limit(self) -> Bytes:
        """The effective `max_header_size`."""
        return self.max_header_size or HEADER_SIZE_MIN
