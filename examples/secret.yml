---
# warren playbook rotate-secret -e @examples/secret.yml
# For a real secret, run ansible-vault encrypt secret.yml and add --ask-vault-pass.
secret_name: db-password
secret_value: change-me-in-the-vault
secret_labels: {team: shop}
