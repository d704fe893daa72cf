---
minor_changes:
  - An idle worker uses about half the CPU time. It runs ``nft``, reads files and asks containerd for its
    configuration only after they have changed, and repairs drift as quickly as before.
security_fixes:
  - The worker restores its firewall, node protection and load balancing rules after ``nft flush table``,
    ``nft flush chain``, ``nft flush set`` or ``nft delete element``. These commands left the rules missing, while the
    node reported no problem.
