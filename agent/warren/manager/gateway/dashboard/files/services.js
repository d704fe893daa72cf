// The services view, with server-side pagination and search.
import {html} from "./preact.js";
import {affects, useRead} from "./live.js";
import {query, useQuery} from "./routing.js";
import {count} from "./format.js";
import {serviceUrl} from "./links.js";
import {Bar, ErrorNotice, State, Title, failureMessage} from "./parts.js";
import {Pagination, RadioGroup, Search, Table, pageParams} from "./lists.js";

export function Services() {
  const [values, change] = useQuery();
  const params = {
    short: true,
    stale: true,
    search: values.search,
    stack: values.stack,
    "status.converged": values.show === "unwell" ? false : "",
    ...pageParams(values),
  };
  const {data, error} = useRead(`/services${query(params)}`, each =>
    affects(each, "services") || affects(each, "nodes"));
  return html`
    <${Title} of="Services" />
    <div class="filters">
      <${Search} label="Name, image or reason" value=${values.search} onChange=${search => change({search})} />
      <${RadioGroup} name="Show" value=${values.show} choices=${[["", "all"], ["unwell", "not converged"]]}
        onChange=${show => change({show})} />
      ${values.stack && html`<button type="button" onClick=${() => change({stack: ""})}>Stack ${values.stack} ×</button>`}
      ${data && html`<span class="quiet" role="status">${count(data.total, "service")}</span>`}
    </div>
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`<${Table} label="Services" rows=${data.items} keyOf=${row => row.name}
      empty=${values.search || values.show ? "No matching services." : "No services yet."} columns=${COLUMNS} />
      <${Pagination} total=${data.total} />`}`;
}

// During a rollout, more tasks may be running than desired.
const readyCount = row => Math.min(row.running + row.complete, row.desired);

const COLUMNS = [
  ["Service", row => html`<a href=${serviceUrl(row.name)}>${row.name}</a>
    ${row.stack && html` <a class="quiet" href=${`/services${query({stack: row.stack})}`}>${row.stack}</a>`}`],
  ["Tasks", row => row.job ? "job" : html`<span class="share">
    <${Bar} share=${100 * readyCount(row) / (row.desired || 1)} label="running" /> ${readyCount(row)} of ${row.desired}</span>`],
  ["State", row => failureMessage(row.last_run) ? html`<span class="why bad">${failureMessage(row.last_run)}</span>`
    : row.converged ? html`<${State} of="converged" />` : html`
    ${row.rollout && html`<a href=${`${serviceUrl(row.name)}/rollout`}><${State} of=${row.rollout.state} as="busy" /></a> `}
    <span class=${`why${row.failing ? " bad" : ""}`}>${row.reason}</span>`],
  ["Image", row => html`<code>${row.image}</code>`],
  ["Ports", row => row.ports.join(", ")],
];
