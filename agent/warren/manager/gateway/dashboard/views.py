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
        View("/traffic", "traffic.js", "Traffic", "Traffic"),
        View("/federation", "federation.js", "Federation", "Federation"),
    ),
    "Data": (
    ),
    "Cluster": (
        View("/nodes", "nodes.js", "Nodes", "Nodes"),
        View("/nodes/{name}", "node.js", "Node"),
        View("/events", "events.js", "EventsView", "Events"),
    ),
    "Security": (
    ),
    "Extensions": (
    ),
}
"""The pages by the heading of their menu group, in the order of the menu."""
# fmt: on

VIEWS = tuple(view for views in GROUPS.values() for view in views)
