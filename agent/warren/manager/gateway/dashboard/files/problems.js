// The problems of the cluster, which the manager finds, sorts, filters and paginates.
import {html} from "./preact.js";
import {STATUS_INTERVAL, useRead} from "./live.js";
import {query, useQuery} from "./routing.js";
import {count, humanize, relativeTime} from "./format.js";
import {urlOf} from "./links.js";
import {State, WithDigests} from "./parts.js";
import {Pagination, Search, Section} from "./lists.js";

const ROWS = 20;
const SEVERITY_CLASSES = {critical: "bad", warning: "busy", info: "still"};
// The pages of the kinds whose problems are not explained on the page of one object.
const PAGES = {
  cluster: "/cluster", manager: "/cluster", address: "/nodes", identity: "/identities", credential: "/access",
  image: "/images", notification: "/cluster",
};

// Any change can cause a problem, and so can the passing of time.
export function useProblems() {
  const [{kind, search, page}] = useQuery();
  const offset = ROWS * (Math.max(1, parseInt(page) || 1) - 1);
  return useRead(`/problems${query({kind, search, limit: ROWS, offset})}`, () => true, STATUS_INTERVAL);
}

export function Health({data: {severities: {critical, warning}}, error}) {
  if (!critical && !warning) {
    return error ? html`<span class="health busy">Health is unknown</span>`
      : html`<span class="health good">Cluster is healthy</span>`;
  }
  const parts = [critical && count(critical, "critical problem"), warning && count(warning, "warning")];
  return html`<span class=${`health ${critical ? "bad" : "busy"}`}>${parts.filter(Boolean).join(", ")}</span>`;
}

export function Problems({list}) {
  const [values] = useQuery();
  const isFiltered = Boolean(values.kind || values.search || values.page);
  const changes = list.items.filter(each => each.severity === "info");
  const problems = list.items.filter(each => each.severity !== "info");
  return html`
    ${(isFiltered || list.total > ROWS) && html`<${Filters} kinds=${list.kinds} />`}
    ${isFiltered && !list.items.length && html`<p class="quiet">No matching problems. <a href="/">Show all</a></p>`}
    <${Rows} title="Needs attention" items=${problems} />
    <${Rows} title="In progress" items=${changes} />
    <${Pagination} total=${list.total} size=${ROWS} />`;
}

// The counts reveal the kinds whose problems are on later pages.
function Filters({kinds}) {
  const [values, change] = useQuery();
  return html`<div class="filters problem-filters">
    <${Search} label="Name or reason" value=${values.search} onChange=${search => change({search})} />
    ${Object.entries({...(values.kind && {[values.kind]: 0}), ...kinds}).map(([kind, number]) => html`
      <button key=${kind} type="button" aria-pressed=${kind === values.kind}
        onClick=${() => change({kind: kind === values.kind ? "" : kind})}>${humanize(kind)} (${number})</button>`)}
  </div>`;
}

function Rows({title, items}) {
  if (!items.length) return null;
  // A row keeps its element, and so the focus, when its message changes.
  const keyOf = (problem, at) => {
    const earlier = items.slice(0, at).filter(each => each.kind === problem.kind && each.name === problem.name);
    return `${problem.kind} ${problem.name} ${earlier.length}`;
  };
  return html`<${Section} title=${title}><ul class="problems" aria-label=${title}>
    ${items.map((problem, at) => html`<${Row} key=${keyOf(problem, at)} problem=${problem} />`)}
  </ul><//>`;
}

function Row({problem: {severity, kind, name, message, since}}) {
  return html`<li>
    <${State} of=${severity} as=${SEVERITY_CLASSES[severity]} />
    <a href=${pageOf(kind, name)}>${name && html`<span class="quiet">${humanize(kind)}</span> `}${name || humanize(kind)}</a>
    <span class="reason"><${WithDigests} text=${message} /></span>
    ${since && html`<time class="quiet" datetime=${since} title=${new Date(since).toString()}>${relativeTime(since)}</time>`}
  </li>`;
}

function pageOf(kind, name) {
  if (kind === "backup") return name ? urlOf("volume", name) : "/cluster";
  if (kind === "rollout") return `${urlOf("service", name)}/rollout`;
  return PAGES[kind] || urlOf(kind, name);
}
