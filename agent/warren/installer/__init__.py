"""The parts of `warren init`, which writes an inventory and runs site.yml on the control node.

`targets` parses the hosts on the command line, `probes` examines them over SSH, and `plans` decides
what the inventory gains. `inventories` reads and extends the inventory, and `playbooks` runs
Ansible. Everything that changes a host is in the collection's playbooks, not here.
"""
