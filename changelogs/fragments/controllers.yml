---
minor_changes:
  - warren_apply, warren_ranking - the option ``lease`` makes the cluster reject the write if the lease has been lost.
    ``warren apply`` and ``warren ranking`` have ``--lease``. The example playbook controller uses it.
bugfixes:
  - SDK - the ``data`` of a result is stored only if the cluster accepts its manifests. The example playbook controller
    also keeps the stored data after a failed apply.
  - SDK - a resource is ready only when the custom resources that it owns are. A deletion also waits for services that
    another copy of the controller has removed.
  - Custom resources - a controller cannot finish a deletion while a custom resource that the object owns is still being
    deleted.
  - Custom resources - schemas accept patterns with long counted repetitions and Unicode classes, such as ``^.{1,255}$``
    and ``^\p{L}{1,64}$``. The error for a refused pattern names its cause.
