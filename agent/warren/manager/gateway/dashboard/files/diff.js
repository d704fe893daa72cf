// Shows the differences between two versions of an object.
import {html} from "./preact.js";
import {useRead} from "./live.js";
import {query} from "./routing.js";
import {serviceUrl} from "./links.js";
import {ErrorNotice} from "./parts.js";

// Each change has a path, and the values before and after it. An empty value means that the field is not set.
export function Changes({changes, empty = "No changes."}) {
  if (!changes?.length) return html`<p class="quiet">${empty}</p>`;
  return html`<ul class="changes" aria-label="Changes">${changes.map(change => html`<li key=${change.path}>
    <code>${change.path}</code>
    <div>
      ${change.before && html`<del><span>−</span> ${change.before}</del>`}
      ${change.after && html`<ins><span>+</span> ${change.after}</ins>`}
    </div>
  </li>`)}</ul>`;
}

// Revisions are immutable, so their differences are read only once.
export function RevisionChanges({service, from, to}) {
  const {data, error} = useRead(`${serviceUrl(service)}/diff${query({from, to, stale: true})}`, () => false);
  if (error) return html`<${ErrorNotice} error=${error} />`;
  return data && html`<${Changes} changes=${data.changes} empty="The task templates are the same." />`;
}
