---
argument_specs:
  main:
    short_description: Recover a cluster from the most up-to-date surviving manager
    description:
      - Use this role when a cluster has permanently lost its quorum or its data in etcd.
      - Only the managers' logs change, and the old logs are kept. Tasks keep running.
    author: [The Warren authors]
    options:
      warren_recover_confirm:
        description: Unless this is V(yes), the role only reports what it would do.
        type: str
        default: "no"
      warren_recover_timeout:
        description: The number of seconds to wait for the surviving managers to form a quorum.
        type: int
        default: 120
