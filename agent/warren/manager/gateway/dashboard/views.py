"""The table of the dashboard's pages, from which the routes, the router and the menu are made."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class View:
    """A page. Its component receives the parameters of the path as properties."""

    path: str
    module: str
    component: str
    menu: str = ""
    """The label in the menu. A page without one is reached through links."""
    reads: str = ""
    """An API method that not every role may call. The menu omits the page for those roles."""

    @property
    def pattern(self) -> str:
        """The path in the router's syntax. Only the name of a stack can contain slashes."""
        return self.path.replace("/stacks/{name}", "/stacks/{name:path}")


# fmt: off
GROUPS: dict[str, tuple[View, ...]] = {
    "": (
        View("/", "overview.js", "Overview", "Overview"),
    ),
    "Workloads": (
        View("/services", "services.js", "Services", "Services"),
        View("/services/{name}", "service.js", "Service"),
        View("/services/{name}/rollout", "rollout.js", "Rollout"),
        View("/services/{name}/revisions", "revisions.js", "Revisions"),
        View("/jobs", "jobs.js", "Jobs", "Jobs"),
        View("/jobs/{name}", "job.js", "Job"),
        View("/jobs/{name}/runs/{number}", "run.js", "Run"),
        View("/stacks", "stacks.js", "Stacks", "Stacks"),
        View("/stacks/{name}", "stacks.js", "Stack"),
        View("/tasks", "tasks.js", "Tasks", "Tasks"),
        View("/tasks/{id}", "task.js", "Task"),
        View("/tasks/{id}/terminal", "terminal.js", "Terminal"),
        View("/logs", "logs.js", "Logs", "Logs"),
    ),
    "Network": (
        View("/routes", "routes.js", "Routes", "Routes", "ListRoutes"),
        View("/routes/{name}", "routes.js", "Route"),
        View("/certificates", "certificates.js", "Certificates", "Certificates",
             "ListCertificates"),
        View("/traffic", "traffic.js", "Traffic", "Traffic"),
        View("/federation", "federation.js", "Federation", "Federation"),
    ),
    "Data": (
        View("/volumes", "volumes.js", "Volumes", "Volumes"),
        View("/volumes/{name}", "volumes.js", "Volume"),
        View("/secrets", "files.js", "Secrets", "Secrets", "ListSecrets"),
        View("/secrets/{name}", "files.js", "Secret"),
        View("/configs", "files.js", "Configs", "Configs", "ListConfigs"),
        View("/configs/{name}", "files.js", "Config"),
        View("/images", "images.js", "Images", "Images", "ListPushedImages"),
    ),
    "Cluster": (
        View("/nodes", "nodes.js", "Nodes", "Nodes"),
        View("/nodes/{name}", "node.js", "Node"),
        View("/cluster", "cluster.js", "Cluster", "Control plane"),
        View("/events", "events.js", "EventsView", "Events"),
    ),
    "Security": (
        View("/audit", "audit.js", "Audit", "Audit trail", "ReadAudit"),
        View("/access", "access.js", "Access", "Access", "ListAccesses"),
        View("/identities", "identities.js", "Identities", "Identities", "ListIdentities"),
        View("/security", "security.js", "Security", "Security check", "ListAccesses"),
    ),
    "Extensions": (
        View("/admission-policies", "admission-policies.js", "AdmissionPolicies",
             "Admission policies", "ListAdmissionPolicies"),
        View("/admission-policies/{name}", "admission-policies.js", "AdmissionPolicy"),
        View("/custom-resources", "custom-resources.js", "CustomResourceKinds",
             "Custom resources", "ListCustomResourceDefinitions"),
        View("/custom-resources/{kind}", "custom-resources.js", "CustomResources"),
        View("/custom-resources/{kind}/{name}", "custom-resources.js", "CustomResource"),
        View("/rankings", "rankings.js", "Rankings", "Rankings", "ListRankings"),
        View("/rankings/{name}", "rankings.js", "Ranking"),
    ),
}
"""The pages by the heading of their menu group, in the order of the menu."""
# fmt: on

VIEWS = tuple(view for views in GROUPS.values() for view in views)
