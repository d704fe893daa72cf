// The retained revisions of a service, each with its differences from the one before it.
import {html, useState} from "./preact.js";
import {affects, useRead} from "./live.js";
import {Time, count} from "./format.js";
import {serviceUrl} from "./links.js";
import {ImageName, State} from "./parts.js";
import {DetailPage} from "./lists.js";
import {RevisionChanges} from "./diff.js";
import {RollBack} from "./service-actions.js";

export function Revisions({name}) {
  const concerns = change => affects(change, "services", name);
  const {data: service} = useRead(`${serviceUrl(name)}?summary=true&stale=true`, concerns);
  return html`<${DetailPage} title=${`Revisions of ${name}`} parent=${[serviceUrl(name), name]}
    path=${`${serviceUrl(name)}/history?stale=true`} concerns=${concerns}
    show=${history => service && html`<${RevisionList} service=${service} history=${history} expanded=${5} />`} />`;
}

// Shows the newest `limit` revisions. The differences of the first `expanded` ones are visible at first.
export function RevisionList({service, history: {revisions, rollouts}, limit, expanded}) {
  return html`<ol class="revisions" aria-label="Revisions">${revisions.slice(0, limit).map((each, at) => html`
    <${Revision} key=${each.revision} service=${service} revision=${each} previous=${revisions[at + 1]}
      author=${authorOf(each, rollouts)} isExpanded=${at < expanded} />`)}</ol>`;
}

// The author is known for as long as the rollout that introduced the revision is retained.
const authorOf = (revision, rollouts) => rollouts.find(
  rollout => rollout.to_revision === revision.revision && rollout.started_at === revision.created_at)?.started_by;

function Revision({service, revision, previous, author, isExpanded}) {
  const [isOpen, setOpen] = useState(isExpanded);
  return html`<li>
    <div class="flow">
      <strong>Revision ${revision.revision}</strong>
      ${revision.current && html`<${State} of="current" />`}
      <span class="quiet"><${Time} at=${revision.created_at} />${author && ` by ${author}`}</span>
      <${ImageName} of=${revision.template.image} />
      ${revision.tasks > 0 && html`<span class="quiet">${count(revision.tasks, "task")}</span>`}
      <${RollBack} service=${service} revision=${revision} />
    </div>
    ${revision.reason && html`<p class="why bad">${revision.reason}</p>`}
    ${previous && html`<details open=${isOpen} onToggle=${event => setOpen(event.target.open)}>
      <summary>Changes from revision ${previous.revision}</summary>
      ${isOpen && html`<${RevisionChanges} service=${service.name}
        from=${previous.revision} to=${revision.revision} />`}
    </details>`}
  </li>`;
}
