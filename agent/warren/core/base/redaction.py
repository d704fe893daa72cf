"""Redacts registry passwords from the objects that the API returns."""

from dataclasses import replace
from typing import TypeVar

from warren.model.services import HIDDEN, Revision, Run, Secret, Service, TaskTemplate

Template = TypeVar("Template", bound=TaskTemplate)


def redact(spec: Template) -> Template:
    """Returns the spec or template with `(hidden)` in place of its registry password."""
    if spec.registry_auth is None:
        return spec
    return replace(spec, registry_auth=replace(spec.registry_auth, password=Secret(HIDDEN)))


def redact_revision(revision: Revision) -> Revision:
    """Redacts a stored revision."""
    return replace(revision, template=redact(revision.template))


def redact_run(run: Run) -> Run:
    """Redacts a job run."""
    return run if run.template is None else replace(run, template=redact(run.template))


def redact_service(service: Service) -> Service:
    """Redacts a service, including its stored revisions and runs."""
    revisions = tuple(redact_revision(each) for each in service.revisions)
    runs = tuple(redact_run(each) for each in service.runs)
    return replace(service, spec=redact(service.spec), revisions=revisions, runs=runs)
