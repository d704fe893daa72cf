"""Injects faults into the managers of a real cluster while clients record every read and write.

`make chaos` runs it (`python3 -m tests.faults.chaos`). `plan` chooses the faults, and `faults`,
`etcd_faults` and `moves` inject them. `registers` has the clients, `checks` verifies the outcome,
and `figures` prints the results. `cluster` creates the hosts, and `calm` watches for spurious
elections.
"""
