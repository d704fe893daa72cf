"""Provides the credential for a context that has no key.

A person gets it with `warren login`. A job signs in when it first connects. If it can get another
token, it signs in again in the last third of the credential's lifetime.
"""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from warren.client import contexts
from warren.client.contexts import Context
from warren.client.login import gateway, jobs
from warren.client.login.credentials import Credential, CredentialFile
from warren.model.errors import Unauthenticated, WarrenError

_RETRY_DELAY = timedelta(seconds=30)
"""The time until a client tries again to replace a credential that is still valid."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Session:
    """A credential, and what happens at its end."""

    credential: Credential
    refresh_at: datetime
    """The time at which a running client should call `resume` again."""
    advice: str
    """What to tell the user when the credential has ended."""

    def is_outdated(self, *, is_idle: bool) -> bool:
        """Returns whether to call `resume`. A client with open calls would have to end them, so it
        waits until the credential expires.
        """
        return _now() >= (self.refresh_at if is_idle else self.credential.not_after)


def begin(name: str, context: Context, proof: gateway.Proof) -> Credential:
    """Signs a person in, and replaces their stored credential."""
    credential, file = gateway.exchange(context, proof, _now()), file_of(name, context)
    with file.locked():
        file.write(credential)
    return credential


def resume(name: str, context: Context, provider: str = "") -> Session:
    """Returns the current session. Raises Unauthenticated if there is none, and none can begin."""
    job, file = jobs.current(), file_of(name, context)
    advice = _advice(name, job)
    with file.locked():
        credential = file.read()
        if job and (credential is None or (job.token_url and _due_at(credential) <= _now())):
            provider = provider or (credential.provider if credential else "")
            try:
                credential = gateway.exchange(context, jobs.prove(job, context, provider), _now())
            except WarrenError as error:
                if credential is None:
                    raise
                if credential.not_after <= _now():
                    raise type(error)(f"{_expired(credential)}; {error}; {advice}") from None
            else:
                file.write(credential)
    if credential is None:
        raise Unauthenticated(f"you are not signed in; {advice} ({jobs.SETUP_HINT})")
    if credential.not_after <= _now():
        raise Unauthenticated(f"{_expired(credential)}; {advice}")
    refresh_at = credential.not_after
    if job and job.token_url:
        refresh_at = min(refresh_at, max(_due_at(credential), _now() + _RETRY_DELAY))
    return Session(credential=credential, refresh_at=refresh_at, advice=advice)


def file_of(name: str, context: Context) -> CredentialFile:
    """Returns the file of the current job, or else that of the person."""
    if job := jobs.current():
        return CredentialFile.of_job(context.ca_cert, job.secret)
    return CredentialFile(contexts.credential_path(name))


def _due_at(credential: Credential) -> datetime:
    return credential.not_after - (credential.not_after - credential.issued_at) / 3


def _expired(credential: Credential) -> str:
    when = f"{credential.not_after:%Y-%m-%d at %H:%M} UTC"
    return f"the credential of {credential.name} expired on {when}"


def _advice(name: str, job: jobs.Job | None) -> str:
    if job is None:
        return f"run warren login --context {name}"
    if job.token_url:
        return "a rollout that has begun continues"
    return (
        "a rollout that has begun continues, but this job cannot sign in again, because its token "
        "is accepted only once; for longer jobs, raise `valid` of the identity provider"
    )


def _now() -> datetime:
    return datetime.now(UTC)
