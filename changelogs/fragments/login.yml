---
minor_changes:
  - CLI - ``warren login`` signs in with the cluster's identity provider, in a browser or with a device code, and
    ``warren logout`` deletes the credential. ``warren context export`` prints the public context that they need.
  - Pipelines need no stored secret. With a context without a key, the CLI, the modules, the plugins and the Terraform
    provider exchange the ID token of a GitHub Actions or GitLab job. See ``docs/deploy/pipelines.md``.
  - GitHub Action - the input ``context-file`` takes the path of a context without a key, instead of a secret in
    ``context``.
bugfixes:
  - GitHub Action - a deployment no longer leaves a copy of the context's key in the runner's temporary directory.
