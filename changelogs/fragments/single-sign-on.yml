---
major_changes:
  - >-
    Single sign-on - people and pipelines exchange the token of an OpenID Connect provider for a short credential, and
    rules map its claims to a role and to stacks. The dashboard has a button for each provider. Set
    ``warren_identity_providers``.
minor_changes:
  - warren_cluster - the new option ``identity_providers`` sets the providers and their rules.
bugfixes:
  - Dashboard - several first visits from one address no longer exceed the rate limit and get a blank page.
