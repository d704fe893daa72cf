---
name: Deploy to a Warren cluster
description: Shows the plan as a comment on a pull request, and deploys the services after the merge.
author: The Warren authors
branding: {icon: box, color: green}
inputs:
  file:
    description: File or directory with what is declared, as `warren apply -f` reads it.
    required: true
  owner:
    description: Whose declaration it is, such as the repository's name. What the owner declares no longer is removed.
  context:
    description: Content of a context file, as `warren access issue NAME --file FILE` writes it. Keep it as a secret.
    required: true
  wait-timeout:
    description: How long to wait until all tasks run.
    default: 5m
  token:
    description: Token for the comment. The job needs the permission to write pull requests.
    default: ${{ github.token }}
runs:
  using: composite
  steps:
    - name: Install the command line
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
        WAIT_TIMEOUT: ${{ inputs.wait-timeout }}
        PULL_REQUEST: ${{ github.event.pull_request.number }}
        GH_TOKEN: ${{ inputs.token }}
