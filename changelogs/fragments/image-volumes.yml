---
breaking_changes:
  - >-
    A Compose service whose image has an unmounted ``VOLUME`` gets a volume for it in each slot, and
    running tasks keep their data. The service then stays on its node, stops before it is replaced,
    and cannot have blue/green or canary updates. To avoid that, list the path in
    ``x-warren.disposable_paths``.
minor_changes:
  - >-
    Services have the new fields ``keep_image_volumes`` and ``disposable_paths``. Every plan, restart
    and drain that discards the data in an unmounted ``VOLUME`` says so.
  - >-
    The inspection of an image reuses its connections, and a service gets a warning if the registry
    did not respond in time.
bugfixes:
  - >-
    An image's ``VOLUME`` below a mounted volume or host path is stored there, instead of being
    deleted by the next update. The data of a running task is moved there when the task stops.
  - A volume can be filled from an image's directory that has the set-group-ID bit.
