---
- name: Import the sandbox image and the images of the bundle
  warren.core.warren_images:
    directory: "{{ omit if __containerd_builds_sandbox else warren_bundle_host_dir ~ '/images' }}"
    sandbox_image: "{{ __containerd_sandbox_image if __containerd_builds_sandbox else omit }}"
    ctr: "{{ __containerd_runtime.ctr }}"
    address: "{{ __containerd_runtime.containerd_socket }}"
  when: __containerd_imports_images
