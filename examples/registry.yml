---
# A secret with registry credentials. Services reference it in registry_secret, like the mailer in
# shop.yml:
#   warren playbook rotate-secret -e @examples/registry.yml
# For real credentials, run ansible-vault encrypt registry.yml and add --ask-vault-pass.
secret_name: registry
secret_value: "{{ {'username': 'deploy', 'password': registry_password} | to_json }}"
registry_password: change-me-in-the-vault
