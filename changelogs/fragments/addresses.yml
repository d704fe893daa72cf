---
minor_changes:
  - The new variable ``warren_public_address`` separates the address of clients from the one that nodes use. Contexts,
    the gateway's certificate, the endpoints of services and peerings use it, and so do nodes that cannot reach a host's
    private address. ``warren init`` sets both addresses for hosts behind NAT, and for hosts that share a private network.
  - A node and its tasks reach the node's ingress, API and published ports at its public address without hairpin NAT.
  - The become plugin ``warren.core.sudo_rs`` recognizes the password prompt of sudo-rs. ``warren init -K`` selects it
    where it is needed, such as on Ubuntu 25.10 and later.
bugfixes:
  - A node whose public address is translated by NAT, as at AWS, Google Cloud, Azure and Oracle Cloud, becomes ready, and
    reports the MTU of its route.
  - A worker reaches the manager on its own host locally, so it needs neither hairpin NAT nor a firewall rule for the
    host's own public address.
  - A host that replaces a node, or is restored under its name, takes over its ``warren_keepalive_peers``.
    ``replace-node.yml`` also keeps the node's keepalive interval.
  - "``site.yml`` corrects a context whose endpoints no longer respond because the managers' addresses have changed."
