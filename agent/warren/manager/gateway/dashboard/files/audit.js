// The audit trail of the manager that serves the page, newest first.
import {html} from "./preact.js";
import {STATUS_INTERVAL, useRead} from "./live.js";
import {query, useQuery} from "./routing.js";
import {Time} from "./format.js";
import {Link} from "./links.js";
import {ErrorNotice, Title, WithDigests} from "./parts.js";
import {PAGE_SIZE, RadioGroup, Search, Table} from "./lists.js";
import {Folded} from "./manifest.js";
import {Notes, Reasons, quiet} from "./resource-parts.js";

const CHANGES_SHOWN = 5;
const SEARCH_INTERVAL = 60_000;  // A search can read thousands of entries.
const PERIODS = [["", "all"], ["1h", "1 hour"], ["24h", "1 day"], ["7d", "7 days"]];

export function Audit() {
  const [values, change] = useQuery();
  const {by, object, since, until, before} = values;
  const filter = updates => change({...updates, before: ""});
  const path = `/audit${query({by, object, since, until, before, limit: PAGE_SIZE})}`;
  // Most change events are the cluster's own work, which the trail does not record, so the first page polls instead.
  const interval = by || object ? SEARCH_INTERVAL : STATUS_INTERVAL / 2;
  const {data, error} = useRead(path, () => false, before || until ? 0 : interval);
  const pageAt = number => `/audit${query({...values, before: number})}`;
  return html`
    <${Title} of="Audit trail" />
    ${data && html`<p class="quiet">Changes by users, from the copy on ${data.manager}. A manager that joined later,
      or was down for long, lacks entries that the others have.</p>`}
    <div class="filters">
      <${Search} label="Object, such as web or secret db*" value=${object}
        onChange=${text => filter({object: text.trim()})} />
      <${Search} label="User" value=${by} onChange=${text => filter({by: text.trim()})} />
      <${RadioGroup} name="Last" value=${since} choices=${PERIODS} onChange=${period => filter({since: period})} />
      <${Until} value=${until} onChange=${time => filter({until: time})} />
    </div>
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`
      <${Notes} of=${data.problems.map(problem => `The copy on ${data.manager} is not intact: ${problem}.`)} />
      <${Table} label="Audit trail" rows=${data.items} keyOf=${entry => entry.number} columns=${COLUMNS}
        empty=${emptyText(data, by || object || since || until)} />
      <nav class="pages" aria-label="Pages">
        ${before && html`<a href=${pageAt("")}>Newest</a>`}
        ${data.next && html`<a href=${pageAt(data.next)} rel="next">
          ${data.items.length < PAGE_SIZE ? "Search older entries" : "Older"}</a>`}
      </nav>`}`;
}

function emptyText({next}, isFiltered) {
  if (next) return `No match back to entry ${next}.`;
  return isFiltered ? "No matching entries. Names must match as a whole, and * matches any text." : "No changes yet.";
}

// The control has the local time, and the URL has UTC, so that a shared link means the same everywhere.
function Until({value, onChange}) {
  const moment = new Date(value);
  const local = isNaN(moment) ? "" : new Date(moment - moment.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
  const change = ({target}) =>
    onChange(target.value && target.validity.valid ? new Date(target.value).toISOString() : "");
  return html`<label><span>Until</span>
    <input type="datetime-local" defaultValue=${local} min="1970-01-01T00:00" max="9999-01-01T00:00"
      onChange=${change} /></label>`;
}

const COLUMNS = [
  ["Time", entry => html`<span title=${`Entry ${entry.number}`}><${Time} at=${entry.time} /></span>`],
  ["User", entry => entry.by],
  ["Changes", entry => html`<${EntryChanges} changes=${entry.changes} /><${Reasons} of=${entry.warnings || []} />`],
  ["From", entry => html`${entry.origin}${entry.owner && html`<div class="quiet">owner ${entry.owner}</div>`}`],
];

function EntryChanges({changes}) {
  const rest = changes.slice(CHANGES_SHOWN);
  return html`${changes.slice(0, CHANGES_SHOWN).map(changeOf)}
    ${rest.length > 0 && html`<${Folded} title=${`${rest.length} more`}>${rest.map(changeOf)}<//>`}`;
}

// An object is written as its kind and its name, such as "admission-policy limits".
function changeOf({object, did, fields = [], image, ...more}) {
  const [kind, name] = object.split(" ");
  const subject = did === "removed" || !name ? object
    : html`<${Link} kind=${kind.replaceAll("-", "_")} name=${name}>${object}<//>`;
  const details = [...fields.map(field => field === "image" && image ? `image ${image}` : field),
    ...Object.entries(more).map(([key, value]) => `${key.replace("_", " ")} ${value}`)].join(", ");
  // Some actions are phrases that precede their object, such as "requested a move of".
  const isPhrase = / (of|to)$/.test(did);
  return html`<div>${isPhrase ? html`${did} ${subject}` : html`${subject} ${did}`}
    ${details && quiet(html` <${WithDigests} text=${details} />`)}</div>`;
}
