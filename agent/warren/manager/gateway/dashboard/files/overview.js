// The overview: the cluster's health, everything that needs attention, its usage and the latest events.
import {html, useContext, useEffect, useState} from "./preact.js";
import {STATUS_INTERVAL, affects, useEvents, useRead} from "./live.js";
import {count, size} from "./format.js";
import {ErrorNotice, Events, SessionContext, Title} from "./parts.js";
import {Section} from "./lists.js";
import {Health, Problems, useProblems} from "./problems.js";

const EVENT_ROWS = 15;

export function Overview() {
  const problems = useProblems(), {stacks} = useContext(SessionContext);
  const affectsSummary = change => ["services", "nodes", "cluster"].some(kind => affects(change, kind));
  const cluster = useRead("/cluster?stale=true", affectsSummary, STATUS_INTERVAL);
  const hasLoaded = Boolean(problems.data || problems.error);
  return html`
    <${Title} of="Overview">${problems.data && html`<${Health} ...${problems} />`}<//>
    ${cluster.data && html`<${stacks.length ? Quotas : Summary} cluster=${cluster.data} />`}
    <${ErrorNotice} error=${problems.error || cluster.error} data=${problems.data} />
    ${problems.data && html`<${Problems} list=${problems.data} />`}
    ${hasLoaded && html`${!stacks.length && html`<${Usage} />`}<${LatestEvents} />`}`;
}

function Summary({cluster}) {
  return html`<p class="facts">
    <a href="/nodes">${cluster.nodes_ready} of ${count(cluster.nodes, "node")} ready</a>
    <a href="/services">${count(cluster.services, "service")}</a>
    <a href="/tasks">${count(cluster.tasks_running, "task")} running</a>
    <a href="/cluster">${cluster.leader ? `leader: ${cluster.leader}` : "no leader"}</a>
    <span>storage: ${cluster.store.engine}</span>
    <span>Warren ${cluster.warren}</span>
  </p>`;
}

// A credential that is limited to stacks gets only their quotas.
function Quotas({cluster}) {
  const share = (used, quota, text) => quota ? `${text(used)} of ${text(quota)}` : text(used);
  return cluster.quotas.map(({stack, used, quota}) => html`<p class="facts" key=${stack}>
    <span>Limited to the stack ${stack}</span>
    <span>tasks: ${share(used.tasks, quota.tasks, String)}</span>
    <span>CPUs: ${share(used.cpus, quota.cpus, String)}</span>
    <span>memory: ${share(used.memory, quota.memory, size)}</span>
  </p>`);
}

// The charts are loaded after the problems are shown, so that they do not delay the first view.
function Usage() {
  const [{module, error}, set] = useState({});
  useEffect(() => {
    import("./charts.js").then(module => set({module}), error => set({error}));
  }, []);
  return module ? html`<${module.UsageCharts} />` : html`<${ErrorNotice} error=${error} />`;
}

function LatestEvents() {
  const {data, error} = useEvents({limit: EVENT_ROWS});
  return html`<${Section} title=${html`<a href="/events">Events</a>`}>
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`<${Events} items=${data.items} />`}
  <//>`;
}
