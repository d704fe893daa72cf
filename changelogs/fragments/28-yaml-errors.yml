---
bugfixes:
  - >-
    manifests, declarations, context files - a tab, a no-break space, a Markdown fence or another common YAML mistake is
    explained with its line, as in Compose files.
