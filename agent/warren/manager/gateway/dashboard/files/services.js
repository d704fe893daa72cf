// The list of services, with server-side pagination and search.
import {html} from "./preact.js";
import {affects} from "./live.js";
import {query, useQuery} from "./routing.js";
import {AppLink, Link, serviceUrl} from "./links.js";
import {Bar, ImageName, State, WithDigests, failureMessage} from "./parts.js";
import {ListPage, RadioGroup} from "./lists.js";

const URLS_SHOWN = 2;
const CHOICES = [["", "all"], ["unwell", "not converged"], ["failed", "failed jobs"]];
const FILTERS = {unwell: {"status.converged": false}, failed: {"status.last_run.state": "failed"}};

export function Services() {
  const [values, change] = useQuery();
  const filters = html`
    <${RadioGroup} name="Show" value=${values.show} choices=${CHOICES} onChange=${show => change({show})} />
    ${values.stack && html`<button type="button" onClick=${() => change({stack: ""})}>Stack ${values.stack} ×</button>`}`;
  return html`<${ListPage} title="Services" noun="service" path="/services" searchLabel="Name, image or reason"
    params=${{short: true, stale: true, stack: values.stack, ...FILTERS[values.show]}} filters=${filters}
    concerns=${each => ["services", "nodes", "routes"].some(kind => affects(each, kind))} columns=${COLUMNS}
    empty=${html`No services yet. Create one with <code>deploy-service.yml</code> or <code>warren service create</code>.`} />`;
}

function Name({row}) {
  return html`<${Link} kind=${row.job ? "job" : "service"} name=${row.name} />
    ${row.stack && html` <a class="quiet" href=${`/services${query({stack: row.stack})}`}>${row.stack}</a>`}`;
}

function Tasks({row}) {
  if (row.job) return row.running ? `job, ${row.running} running` : "job";
  // During a rollout, more tasks may be running than desired.
  const ready = Math.min(row.running + row.complete, row.desired);
  return html`<span class="share">
    <${Bar} share=${100 * ready / (row.desired || 1)} label="running" /> ${ready} of ${row.desired}</span>`;
}

// A job counts as converged whatever its runs do, so its state is the result of its last run.
function LastRun({run}) {
  if (!run) return html`<${State} of="no finished run" />`;
  if (run.state !== "failed") return html`<${State} of=${run.state} as="good" />`;
  return html`<${State} of="failed" /> <span class="why after-state">${failureMessage(run)}</span>`;
}

function Status({row}) {
  if (row.stopped && row.converged) return html`<${State} of="stopped" />`;
  if (row.converged) return row.job ? html`<${LastRun} run=${row.last_run} />` : html`<${State} of="converged" />`;
  const state = row.rollout
    ? html`<a href=${`${serviceUrl(row.name)}/rollout`}><${State} of=${row.rollout.state} as="busy" /></a>`
    : html`<${State} of=${row.failing ? "failing" : "not converged"} as=${row.failing ? "bad" : "busy"} />`;
  return html`${state} <span class="why after-state"><${WithDigests} text=${row.reason} /></span>`;
}

function Routes({row: {name, urls}}) {
  const more = urls.length - URLS_SHOWN;
  return html`${urls.slice(0, URLS_SHOWN).map(url => html`<div><${AppLink} url=${url} /></div>`)}
    ${more > 0 && html`<a class="quiet" href=${`/routes${query({service: name})}`}>and ${more} more</a>`}`;
}

const COLUMNS = [
  ["Service", row => html`<${Name} row=${row} />`],
  ["Tasks", row => html`<${Tasks} row=${row} />`],
  ["State", row => html`<${Status} row=${row} />`],
  ["Image", row => html`<${ImageName} of=${row.image} />`],
  ["Routes", row => html`<${Routes} row=${row} />`],
  ["Ports", row => row.ports.join(", ")],
];
