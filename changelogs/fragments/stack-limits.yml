---
major_changes:
  - A credential can be limited to stacks, for reads and writes, with ``--stack`` or the option ``stacks`` of
    ``warren_access``. Such a deployer can use ``exec``, ``cp`` and ``port-forward`` in its own tasks.
  - Stacks have grants and quotas, set with ``warren_stacks``, the option ``stacks`` of ``warren_cluster`` or
    ``warren stack configure``.
minor_changes:
  - The role ``planner`` can read, and can make the dry runs of a deployer.
  - "``warren access can`` lists the objects that a credential reaches, and ``warren stack quotas`` shows the usage of
    quotas."
  - "``warren cluster update`` prints the warnings about a change."
