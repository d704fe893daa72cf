"""Signs in with an OpenID Connect token, for a context that has no key.

- `sessions`: the credential of a person or a job, which `connection` asks for
- `flows`: gets a person's token from the identity provider
- `jobs`: gets a job's token from GitHub Actions or GitLab
- `gateway`: exchanges a token for a certificate
- `credentials`: stores the certificate and its key
- `web`: HTTPS requests
"""
