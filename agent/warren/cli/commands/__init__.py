"""The CLI's commands, one module for each. Each module's `register` adds them to the parser.

- `compose`: the commands of `warren compose`
"""

COMMANDS = (
    ("init", "init", "create or extend a cluster over SSH, and keep its Ansible inventory"),
    (
        "upgrade",
        "operations",
        "upgrade the cluster's hosts to this version of Warren, while its tasks keep running",
    ),
    ("backup", "operations", "back up the cluster's state, a stack or a volume, with encryption"),
    (
        "restore",
        "operations",
        "restore the cluster's state onto new or reset hosts, or a stack or a volume",
    ),
    (
        "playbook",
        "playbook",
        "run ansible-playbook with one of Warren's playbooks and the cluster's inventory",
    ),
    (
        "examples",
        "playbook",
        "copy the directories examples/ and extensions/, to which the documentation refers",
    ),
    ("service", "service", "manage services"),
    ("stack", "stack", "manage stacks (groups of services)"),
    ("job", "job", "manage job runs"),
    ("rollout", "rollout", "manage rollouts of services"),
    ("secret", "secret", "manage secrets"),
    ("config", "config", "manage configs (versioned files for services)"),
    ("volume", "volume", "manage persistent volumes"),
    ("image", "image", "manage images that need no registry"),
    ("route", "route", "manage ingress routes"),
    ("import", "imports", "use the services of peered clusters"),
    (
        "admission-policy",
        "admission_policy",
        "set rules that services and other resources must pass",
    ),
    (
        "custom-resource-definition crd",
        "custom_resource_definition",
        "manage custom resource definitions",
    ),
    ("custom-resource", "custom_resource", "manage custom resources"),
    ("certificate", "certificate", "manage the TLS certificates of routes"),
    ("identity", "identity", "manage the identities of tasks"),
    ("task", "task", "manage individual tasks"),
    ("node", "node", "manage nodes"),
    ("ranking", "ranking", "steer the placement of new tasks"),
    ("mesh", "mesh", "inspect the WireGuard mesh between nodes"),
    ("peering", "peering", "connect this cluster with other clusters"),
    ("cluster", "cluster", "manage the cluster"),
    ("store", "store", "manage the cluster's storage engine"),
    ("context", "context", "manage contexts (connections to clusters)"),
    ("login", "login", "sign in with the cluster's identity provider"),
    ("logout", "login", "delete the credential that warren login has stored"),
    ("access", "access", "manage user credentials"),
    ("token", "token", "manage REST API tokens"),
    ("ui", "ui", "open the dashboard in a browser"),
    ("problems", "problems", "list everything that needs attention"),
    ("plan", "plan", "predict the effects of failures"),
    ("notification", "notification", "manage notifications about problems"),
    ("events", "events", "show cluster events"),
    ("audit", "audit", "show the audit trail"),
    ("security", "security", "check the cluster for unsafe settings"),
    ("ls", "shortcuts", "list services"),
    ("ps", "shortcuts", "list the tasks of services"),
    ("restart", "shortcuts", "restart services by replacing their tasks one after another"),
    ("top", "top", "show the CPU, memory, network and process usage of tasks"),
    ("usage", "usage", "show the last hour of CPU, memory, network, requests and errors"),
    ("logs", "logs", "show the logs of services or tasks"),
    ("exec", "execute", "run a command in a task"),
    ("cp", "cp", "copy files to or from a task or volume"),
    ("port-forward", "port_forward", "forward local ports to a task, until interrupted"),
    ("apply", "apply", "create or update resources from manifest files"),
    ("compose", "compose", "deploy and manage applications from Compose files"),
    ("swarm", "swarm", "migrate from Docker Swarm"),
    (
        "support-bundle",
        "support_bundle",
        "write a diagnostic archive with state, logs and versions, but no secrets",
    ),
    ("debug", "debug", "inspect the daemons on this host (requires root)"),
    ("completion", "completion", "print a shell completion script"),
)
"""The name and aliases, the module and the summary of each command, in the order of `--help`.

With this table, the CLI imports only the module of the command that runs. A test compares it with
what the modules register.
"""
