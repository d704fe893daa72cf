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
    feature: str = ""
    """The value of an `OptionalFeature`. The menu omits the page while no object uses it."""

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
        View("/jobs", "jobs.js", "Jobs", "Jobs", feature="jobs"),
        View("/jobs/{name}", "job.js", "Job"),
        View("/jobs/{name}/runs/{number}", "run.js", "Run"),
        View("/stacks", "stacks.js", "Stacks", "Stacks", feature="stacks"),
        View("/stacks/{name}", "stacks.js", "Stack"),
        View("/tasks", "tasks.js", "Tasks", "Tasks"),
        View("/tasks/{id}", "task.js", "Task"),
        View("/tasks/{id}/terminal", "terminal.js", "Terminal"),
        View("/logs", "logs.js", "Logs", "Logs"),
    ),
    "Network": (
        View("/routes", "routes.js", "Routes", "Routes", "ListRoutes", feature="routes"),
        View("/routes/{name}", "routes.js", "Route"),
        View("/certificates", "certificates.js", "Certificates", "Certificates",
             "ListCertificates", feature="certificates"),
        View("/traffic", "traffic.js", "Traffic", "Traffic", feature="traffic"),
        View("/federation", "federation.js", "Federation", "Federation", "ListPeerings",
             feature="federation"),
    ),
    "Data": (
        View("/volumes", "volumes.js", "Volumes", "Volumes", feature="volumes"),
        View("/volumes/{name}", "volumes.js", "Volume"),
        View("/secrets", "files.js", "Secrets", "Secrets", "ListSecrets", feature="secrets"),
        View("/secrets/{name}", "files.js", "Secret"),
        View("/configs", "files.js", "Configs", "Configs", "ListConfigs", feature="configs"),
        View("/configs/{name}", "files.js", "Config"),
        View("/images", "images.js", "Images", "Images", "ListPushedImages"),
    ),
    "Cluster": (
        View("/nodes", "nodes.js", "Nodes", "Nodes"),
        View("/nodes/{name}", "node.js", "Node"),
        View("/outage-plan", "outages.js", "Outages", "Outage plan", "PlanOutage"),
        View("/cluster", "cluster.js", "Cluster", "Control plane", "GetStore"),
        View("/events", "events.js", "EventsView", "Events"),
    ),
    "Security": (
        View("/audit", "audit.js", "Audit", "Audit trail", "ReadAudit"),
        View("/access", "access.js", "Access", "Access", "ListAccesses"),
        View("/identities", "identities.js", "Identities", "Identities", "ListIdentities",
             feature="identities"),
        View("/security", "security.js", "Security", "Security check", "ListAccesses"),
    ),
    "Extensions": (
        View("/admission-policies", "admission-policies.js", "AdmissionPolicies",
             "Admission policies", "ListAdmissionPolicies", feature="admission_policies"),
        View("/admission-policies/{name}", "admission-policies.js", "AdmissionPolicy"),
        View("/custom-resources", "custom-resources.js", "CustomResourceKinds",
             "Custom resources", "ListCustomResourceDefinitions", feature="custom_resources"),
        View("/custom-resources/{kind}", "custom-resources.js", "CustomResources"),
        View("/custom-resources/{kind}/{name}", "custom-resources.js", "CustomResource"),
        View("/rankings", "rankings.js", "Rankings", "Rankings", "ListRankings",
             feature="rankings"),
        View("/rankings/{name}", "rankings.js", "Ranking"),
    ),
}
"""The pages by the heading of their menu group, in the order of the menu."""
# fmt: on

VIEWS = tuple(view for views in GROUPS.values() for view in views)
