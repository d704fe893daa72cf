---
minor_changes:
  - Terraform - the argument ``manifest_yaml`` takes YAML text, which means the same as with ``warren apply``. Use it
    instead of ``yamldecode``, which changes values such as ``022``.
  - REST API - ``POST /manifests/COLLECTION`` converts a manifest in YAML to JSON.
  - Routes, imports, admission policies and custom resource definitions report ``created_at``.
bugfixes:
  - Terraform - an admission policy or a failing webhook no longer blocks ``tofu destroy`` after drift. A denied repair of
    drift is a warning in the plan, and fails the apply.
  - Terraform - a ``null`` header of a route is sent, so the route removes that header. An import no longer deletes such
    rules. The next plan shows the missing ones.
  - Terraform - the provider no longer changes or destroys an object that someone else created with the name of a
    removed one.
  - Terraform - a saved plan never deploys another image digest than the one that it shows.
  - Terraform - a service is no longer destroyed for a replacement that an admission policy denies.
  - Terraform - errors no longer repeat the values of a manifest, which may be sensitive.
