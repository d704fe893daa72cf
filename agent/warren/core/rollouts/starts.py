"""Builds the command for a spec change or a rollback, which may start a rollout.

The API, plans and simulations all use these pure functions.
"""

from datetime import datetime

from warren.core.base import names
from warren.model.errors import FailedPrecondition, NotFound
from warren.model.rollouts import RolloutState
from warren.model.services import (
    Revision,
    Service,
    ServiceSpec,
    same_template,
    template_of,
    with_template,
)
from warren.state.apply import rollouts as apply_rollouts
from warren.state.commands import PutService, StartRollout


def change_command(
    before: Service | None,
    spec: ServiceSpec,
    *,
    expected_version: int,
    new_id: str,
    by: str,
    now: datetime,
    keeps_revision: bool = False,
) -> PutService | StartRollout:
    """Returns the command that stores `spec`, which starts a rollout if the task template changed.

    A retained revision with the same template is reused, so its remaining tasks need no
    replacement. A job's new template applies to later runs, without a rollout.
    """
    if before is None or spec.is_job or keeps_revision or same_template(before.spec, spec):
        return PutService(
            spec=spec, expected_version=expected_version, now=now, keeps_revision=keeps_revision
        )
    template = template_of(spec)
    kept = (each.number for each in before.revisions if each.template == template)
    number = next(kept, 0)
    grows = spec.replicas > before.spec.replicas
    return StartRollout(
        spec=spec,
        expected_version=expected_version,
        revision=number,
        rollout_id=apply_rollouts.rollout_id(
            before, number or apply_rollouts.next_number(before), new_id
        ),
        started_by=by,
        slots_before=before.spec.replicas if grows else 0,
        now=now,
    )


def rollback_command(
    service: Service,
    revision: int,
    *,
    expected_version: int,
    new_id: str,
    by: str,
    because: str = "",
    now: datetime,
) -> StartRollout:
    """Returns the command that rolls back to `revision`, or to the last good revision for 0."""
    found = retained_revision(service, revision) if revision else last_good_revision(service)
    return StartRollout(
        spec=with_template(service.spec, found.template),
        expected_version=expected_version,
        revision=found.number,
        rollout_id=apply_rollouts.rollout_id(service, found.number, new_id),
        started_by=by,
        started_because=because,
        rollback=True,
        now=now,
    )


def retained_revision(service: Service, number: int) -> Revision:
    """Returns the revision, or raises NotFound with a list of the retained ones."""
    found = next((each for each in service.revisions if each.number == number), None)
    if found is None:
        numbers = [str(each.number) for each in service.revisions] or [str(service.revision)]
        kept = names.format_list(numbers)
        raise NotFound(
            f"{service.spec.name} has no revision {number}: the retained revisions are {kept}"
        )
    return found


def last_good_revision(service: Service) -> Revision:
    """Returns the default rollback target, or raises FailedPrecondition if there is none.

    It is the source of the newest complete rollout to the current revision. Failing that, it is the
    newest other retained revision, preferably one that has not failed.
    """
    for rollout in reversed(service.rollouts):
        complete = rollout.state is RolloutState.COMPLETE
        if complete and rollout.to_revision == service.revision:
            for each in service.revisions:
                if each.number == rollout.from_revision != service.revision:
                    return each
    others = [each for each in service.revisions if each.number != service.revision]
    good = [each for each in others if not each.reason] or others
    if not good:
        raise FailedPrecondition(f"{service.spec.name} has no revision before {service.revision}")
    return good[-1]
