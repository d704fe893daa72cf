"""The parts of `warren init`, and of the other commands that run playbooks on the control node.

`targets` parses the hosts on the command line, `probes` examines them over SSH, and `plans` decides
what the inventory gains. `inventories` reads and extends the inventory, and `clusters` finds that
of an existing cluster. `operations` passes a command's variables to `playbooks`, which runs
Ansible. Everything that changes a host is in the collection's playbooks, not here.
"""
