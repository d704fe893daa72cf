---
bugfixes:
  - A node no longer switches to its new mesh key while another node is still generating one. On slow hosts, that
    delayed the traffic between the two by seconds.
