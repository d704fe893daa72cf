---
bugfixes:
  - >-
    registries, Prometheus analyses, warren swarm - a private CA is accepted if it lacks the key usage extension
    (Debian 13) or is an intermediate (Debian 12).
  - >-
    registries, Prometheus analyses - credentials follow a redirect within the same server. If a registry redirects to
    another server, that server's token service does not receive the registry's credentials.
  - >-
    images - with containerd 2, ``resolve`` and the lookup of architectures use the mirrors, ``ca`` and ``insecure`` of
    ``warren_containerd_registries``.
  - volumes - ``from_image`` works with images of more than 53 layers.
