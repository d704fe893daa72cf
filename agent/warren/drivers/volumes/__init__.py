"""Creates, fills and measures volumes.

- `custom`: the drivers that users install, as programs or entry points
- `moving`: the transfer of a volume between two nodes
"""
