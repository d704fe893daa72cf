---
bugfixes:
  - A TCP segment outside the window no longer resets a connection to a published port, to a virtual address or from
    a task to the outside. C(site.yml) and C(upgrade.yml) now set C(net.netfilter.nf_conntrack_tcp_be_liberal) on each
    node.
