// Shows the differences between two versions of an object.
import {html, useState} from "./preact.js";
import {useRead} from "./live.js";
import {query} from "./routing.js";
import {serviceUrl} from "./links.js";
import {ErrorNotice, WithDigests} from "./parts.js";

// The fields that may hold credentials. A test compares this with the rule in model/redaction.py.
const SENSITIVE =
  /^spec($|[.\[])|^(?!schema\b|(.*\.)?secrets\[\d+\]\.env$)(.*\.)?(env|args|command|labels|options|\w*headers|cookies|url|http\.path|pinned_clients)($|[.\[])/;

// Each change has a path, and the values before and after it. An empty value means that the field is not set.
export function Changes({changes, empty = "No changes."}) {
  const [showValues, setShowValues] = useState(false);
  if (!changes?.length) return html`<p class="quiet">${empty}</p>`;
  const isSensitive = change => SENSITIVE.test(change.path);
  const text = (change, side) => isSensitive(change) && !showValues ? "(hidden)"
    : html`<${WithDigests} text=${change[side]} />`;
  return html`<ul class="changes" aria-label="Changes">${changes.map(change => html`<li key=${change.path}>
    <code>${change.path}</code>
    <div>
      ${change.before && html`<del><span>−</span> ${text(change, "before")}</del>`}
      ${change.after && html`<ins><span>+</span> ${text(change, "after")}</ins>`}
    </div>
  </li>`)}</ul>
  ${changes.some(isSensitive) && html`<p><button type="button" aria-pressed=${showValues}
    onClick=${() => setShowValues(!showValues)}>Show values</button></p>`}`;
}

// Revisions are immutable, so their differences are read only once.
export function RevisionChanges({service, from, to}) {
  const {data, error} = useRead(`${serviceUrl(service)}/diff${query({from, to, stale: true})}`, () => false);
  if (error) return html`<${ErrorNotice} error=${error} />`;
  return data && html`<${Changes} changes=${data.changes} empty="The task templates are the same." />`;
}
