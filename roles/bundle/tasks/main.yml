---
- name: Build or update the bundle
  warren.core.warren_bundle:
    path: "{{ warren_bundle_dir }}"
    releases: "{{ __bundle_answers.warren_bundle_releases }}"
    architectures: "{{ __bundle_answers.warren_bundle_architectures or omit }}"
    packages: "{{ __bundle_answers.warren_bundle_packages }}"
    images: "{{ __bundle_answers.warren_bundle_images }}"
    agent: "{{ warren_bundle_agent }}"
    cache: "{{ warren_bundle_cache }}"
    mirror: "{{ warren_bundle_mirror }}"
    security_mirror: "{{ warren_bundle_security_mirror }}"
    refresh: "{{ __bundle_answers.warren_bundle_refresh }}"
  vars:
    __bundle_answers: >-
      {{ lookup('warren.core.answers', warren_bundle_releases=['bookworm', 'trixie', 'portable', 'etcd', 'restic'],
                warren_bundle_architectures=[], warren_bundle_packages=[], warren_bundle_images=[],
                warren_bundle_refresh=false) }}
