---
minor_changes:
  - CLI - every kind has ``ls``, ``inspect``, ``create``, ``update`` and ``rm``. Earlier spellings, such as ``job list``
    and ``access revoke``, remain as aliases.
  - CLI - ``--dry-run`` works with every ``rm``, ``service create`` and ``scale``, ``node update``, ``promote`` and
    ``demote``, and the rotations of keys and certificates.
  - Modules - ``warren_route_info`` and ``warren_custom_resource_definition_info`` are new, and ``warren_apply`` has the
    option ``sections``.
  - Routes - a module, a declaration or a ``PATCH`` can omit the ``host`` of an existing route.
  - Terraform - the resource ``warren_import`` is new.
bugfixes:
  - CLI - ``rm`` checks all names before it removes the first object, instead of stopping halfway at a typo.
  - CLI - ``node rm`` and its dry run refuse a list of nodes if one removal rules out the next.
  - CLI - commands that change something print JSON or YAML with ``-o``, where many printed text.
  - CLI - a character that the locale cannot encode is printed as an escape, instead of ending the command.
  - CLI - ``config update`` and ``secret update`` keep the value if they get only labels or ``--keep-versions``.
  - API - a missing object is reported as ``KIND NAME not found`` for every kind.
  - Playbooks - ``deploy-service.yml``, ``canary-service.yml`` and ``blue-green-service.yml`` apply every section of a
    file that is passed with ``-e @FILE``. They ignored its secrets, configs and volumes, among others.
  - REST API - the OpenAPI document matches the responses for secrets, configs, a service's history and logs.
