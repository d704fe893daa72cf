---
name: Deploy to a Warren cluster
description: Shows the plan as a comment on a pull request, and deploys the services after the merge.
author: The Warren authors
branding: {icon: box, color: green}
inputs:
  file:
    description: File or directory of manifests, as for `warren apply -f`.
    required: true
  owner:
    description: Owner of the declaration, such as the repository name. Objects that it no longer declares are removed.
  context-file:
    description: >-
      Path of a public context from `warren context export`. The job signs in with its own token, for which it needs
      the permission `id-token: write`.
  context:
    description: >-
      Instead of `context-file`, the contents of a context file from
      `warren access issue NAME --role deployer --file FILE`. Store it as a secret.
  fail-on:
    description: >-
      With `exposure`, the job fails if the change makes something reachable or readable, and deploys nothing.
  wait-timeout:
    description: How long to wait until all tasks are running.
    default: 5m
  token:
    description: Token used to post the comment. The job needs write permission for pull requests.
    default: ${{ github.token }}
runs:
  using: composite
  steps:
    - name: Install the CLI
      shell: bash
      run: |
        python3 -m venv "$RUNNER_TEMP/warren"
        "$RUNNER_TEMP/warren/bin/pip" install --quiet "$GITHUB_ACTION_PATH/agent"
    - name: Plan or deploy
      shell: bash
      run: PATH="$RUNNER_TEMP/warren/bin:$PATH" "$GITHUB_ACTION_PATH/tools/deploy-action"
      env:
        FILE: ${{ inputs.file }}
        OWNER: ${{ inputs.owner }}
        CONTEXT: ${{ inputs.context }}
        CONTEXT_FILE: ${{ inputs.context-file }}
        FAIL_ON: ${{ inputs.fail-on }}
        WAIT_TIMEOUT: ${{ inputs.wait-timeout }}
        PULL_REQUEST: ${{ github.event.pull_request.number }}
        GH_TOKEN: ${{ inputs.token }}
