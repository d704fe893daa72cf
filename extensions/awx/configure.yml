---
# Idempotently creates the AWX objects that Warren's playbooks need. It requires the awx.awx collection, and the
# environment variables CONTROLLER_HOST, CONTROLLER_USERNAME and CONTROLLER_PASSWORD. See docs/extend/awx.md.
- name: Configure AWX for Warren
  hosts: localhost
  gather_facts: false
  vars_files: [objects.yml]
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    awx_of: "{{ awx_organization | default('Default') }}"
    awx_found: "{{ lookup('ansible.builtin.file', awx_access | realpath) | from_yaml }}"
    # The name of an execution environment is unique across all organizations.
    awx_environment: "{{ 'Warren' if awx_of == 'Default' else 'Warren (' ~ awx_of ~ ')' }}"
    awx_credentials:
      - {name: Warren, type: Warren cluster}
      - {name: "{{ awx_machine_credential | default('', true) }}", type: Machine}
  tasks:
    - name: Create the credential type
      awx.awx.credential_type:
        name: Warren cluster
        kind: cloud
        inputs: "{{ awx_credential_type.inputs }}"
        injectors: "{{ awx_credential_type.injectors }}"

    # AWX does not return the key, so a change is detected by the certificate.
    - name: Create the credential
      awx.awx.credential:
        name: Warren
        organization: "{{ awx_of }}"
        credential_type: Warren cluster
        inputs:
          endpoints: "{{ awx_found.endpoints | join(',') }}"
          ca: "{{ awx_found.ca_cert }}"
          cert: "{{ awx_found.client_cert }}"
          key: "{{ awx_found.client_key }}"
        update_secrets: false
      no_log: true
      when: awx_access | default('') | length > 0
      tags: credential

    - name: Create the execution environment
      awx.awx.execution_environment:
        name: "{{ awx_environment }}"
        organization: "{{ awx_of }}"
        image: "{{ awx_image }}"

    - name: Create the project
      awx.awx.project:
        name: Warren
        organization: "{{ awx_of }}"
        scm_type: git
        scm_url: "{{ awx_scm_url | default('https://github.com/cuemby/warren-ansible') }}"
        scm_branch: "{{ awx_scm_branch | default('main') }}"
        default_environment: "{{ awx_environment }}"
        wait: true

    - name: Create the inventory
      awx.awx.inventory:
        name: Warren
        organization: "{{ awx_of }}"
      register: awx_inventory

    - name: Add a project file as the inventory source
      awx.awx.inventory_source:
        name: Warren
        organization: "{{ awx_of }}"
        inventory: Warren
        source: scm
        source_project: Warren
        source_path: "{{ awx_inventory_path }}"
        overwrite: true
        update_on_launch: true
      when: awx_inventory_path | default('') | length > 0

    # job_template looks up the names of inventories and credentials in all organizations, so it gets ids.
    - name: Look up the credentials of the organization
      awx.awx.credential:
        name: "{{ item.name }}"
        organization: "{{ awx_of }}"
        credential_type: "{{ item.type }}"
        state: exists
      loop: "{{ awx_credentials | selectattr('name') }}"
      check_mode: true  # Otherwise the module creates a credential that is missing.
      changed_when: false
      register: awx_credential_lookups

    - name: Require the Warren credential
      ansible.builtin.assert:
        that: awx_credential_lookups.results[0].id is defined
        fail_msg: "the organization {{ awx_of }} has no credential named Warren: set awx_access"
        quiet: true

    - name: Create the job templates
      awx.awx.job_template:
        name: "{{ item.name }}"
        organization: "{{ awx_of }}"
        project: Warren
        inventory: "{{ awx_inventory.id | string }}"
        execution_environment: "{{ awx_environment }}"
        # A machine credential may also belong to a user or to another organization.
        credentials: >-
          {{ [awx_credential_lookups.results[0].id | string]
             + awx_credential_lookups.results[1:] | map(attribute='id', default=awx_credentials[1].name)
               | map('string') | list }}
        playbook: "{{ item.playbook }}"
        extra_vars: "{{ item.extra_vars | default({}) }}"
        ask_variables_on_launch: true
        ask_job_type_on_launch: true
        ask_diff_mode_on_launch: true
        survey_enabled: true
        survey_spec:
          name: ""
          description: ""
          spec: "{{ item.survey | map('extract', awx_questions) | list }}"
      loop: "{{ awx_job_templates }}"
      loop_control: {label: "{{ item.name }}"}

    - name: Create the workflow
      awx.awx.workflow_job_template:
        name: Warren canary
        organization: "{{ awx_of }}"
        survey_enabled: true
        survey_spec:
          name: ""
          description: ""
          spec: "{{ awx_workflow_survey | map('extract', awx_questions) | list }}"

    - name: Create the workflow nodes
      awx.awx.workflow_job_template_node:
        workflow_job_template: Warren canary
        organization: "{{ awx_of }}"
        identifier: "{{ item.node }}"
        unified_job_template: "{{ item.template | default(omit) }}"
        lookup_organization: "{{ awx_of }}"
        approval_node: "{{ {'name': item.approval, 'timeout': item.seconds} if 'approval' in item else omit }}"
      loop: &nodes "{{ awx_workflow }}"
      loop_control: &node {label: "{{ item.node }}"}

    - name: Link the workflow nodes
      awx.awx.workflow_job_template_node:
        workflow_job_template: Warren canary
        organization: "{{ awx_of }}"
        identifier: "{{ item.node }}"
        success_nodes: "{{ item.success }}"
        failure_nodes: "{{ item.failure }}"
      loop: *nodes
      loop_control: *node
