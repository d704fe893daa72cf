---
minor_changes:
  - A node no longer needs D-Bus. With cgroup v2, ``warren_containerd_oci_runtime=auto`` selects runc on a host without it,
    and ``crun`` is refused there, as it is with hybrid cgroups and on Debian 12 with cgroup v2.
  - A driver that can do only part of its work on a host logs one ``fallback:`` warning with the cause.
  - The worker's unit can no longer create namespaces.
bugfixes:
  - Mounts, volumes that are filled from an image, volume moves and volume driver programs no longer pass pipes through
    D-Bus, which Red Hat's SELinux policy forbids.
  - With Debian's SELinux policy, a task can have a tmpfs, and a volume can be filled from an image.
  - With SELinux, ``/etc/resolv.conf`` keeps its label, so that NetworkManager can still replace it.
  - The load balancer's self-test now runs on nodes. They had only checked the syntax of the rules.
  - A manager can listen on an API or gateway port below 1024.
  - A volume is filled from an image of one layer also if containerd stores its images below ``/home``. It stayed empty.
