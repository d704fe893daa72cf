// The nodes view: state, reserved resources and drain progress.
import {html} from "./preact.js";
import {affects, useRead} from "./live.js";
import {pathSegment, query, useQuery} from "./routing.js";
import {Time, count, parseBytes, size} from "./format.js";
import {serviceUrl} from "./links.js";
import {Bar, ErrorNotice, State, Title} from "./parts.js";
import {Pagination, RadioGroup, Search, Table, pageParams} from "./lists.js";
import {Actions, ReadOnlyNotice} from "./actions.js";

export function Nodes() {
  const [values, change] = useQuery();
  const params = {stale: true, search: values.search, state: values.state, ...pageParams(values)};
  const {data, error} = useRead(`/nodes${query(params)}`, each =>
    affects(each, "nodes") || affects(each, "services"));
  return html`
    <${Title} of="Nodes" />
    <${ReadOnlyNotice} nodes=${true} />
    <div class="filters">
      <${Search} label="Name" value=${values.search} onChange=${search => change({search})} />
      <${RadioGroup} name="Show" value=${values.state} choices=${[["", "all"], ["ready", "ready"], ["down", "down"]]}
        onChange=${state => change({state})} />
      ${data && html`<span class="quiet" role="status">${count(data.total, "node")}</span>`}
    </div>
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`<${Table} label="Nodes" rows=${data.items} keyOf=${row => row.id} columns=${columnsFor(data.items)}
      empty="No matching nodes." /><${Pagination} total=${data.total} />`}`;
}

const COLUMNS = [
  ["Node", row => html`<strong>${row.name}</strong>
    <span class="quiet"> ${row.leader ? "leader" : row.roles.includes("manager") ? "manager" : ""}</span>
    ${Object.keys(row.labels || {}).length > 0 && html`<ul class="labels">${Object.entries(row.labels).map(([key, value]) => html`
      <li key=${key}>${key}=${value}</li>`)}</ul>`}`],
  ["State", row => html`<${State} of=${row.silent_since ? "silent" : row.state} /> <${Time} at=${row.silent_since || row.since} />
    ${(row.message || row.disk_trouble) && html` <span class="why">${row.message || row.disk_trouble}</span>`}
    ${row.state === "ready" && html`<${Conditions} node=${row} />`}
    ${row.availability && row.availability !== "active" && html`<${DrainStatus} node=${row} />`}`],
  ["Tasks", row => row.tasks],
  ["CPUs", row => html`<${Reservation} used=${row.reserved.cpus} all=${row.description.cpus} />`],
  ["Memory", row => html`<${Reservation} used=${row.reserved.memory_bytes} all=${parseBytes(row.description.memory)} show=${size} />`],
  ["Devices", row => html`<${Devices} node=${row} />`],
  ["Mesh", row => row.mesh.address],
  ["Version", row => row.description.warren],
  ["Runtime", row => html`<${Runtime} runtime=${row.description.host_runtime} />`],
  ["", row => html`<${Availability} node=${row} />`],
];
const RUNTIME_DAYS_MAX = 60;

function columnsFor(nodes) {
  const hasPortable = nodes.some(node => node.description.host_runtime.name === "portable");
  const hasDevices = nodes.some(({description: {devices}}) => devices.groups.length + devices.problems.length > 0);
  return COLUMNS.filter(([name]) => (hasPortable || name !== "Runtime") && (hasDevices || name !== "Devices"));
}

function Devices({node}) {
  const {groups, problems} = node.description.devices;
  return html`${groups.map(group => html`<div key=${group.kind}>${group.withheld
      ? html`<span class="why">${group.withheld}</span>`
      : `${group.kind}: ${node.reserved.devices[group.kind] || 0} of ${group.names.length}`}</div>`)}
    ${problems.map(problem => html`<div key=${problem} class="why">${problem}</div>`)}`;
}

function Runtime({runtime}) {
  if (runtime.name !== "portable") return runtime.name;
  if (!runtime.updated) return html`<${State} of="portable, age unknown" as="busy" /> <span class="why">${runtime.message}</span>`;
  const days = Math.max(0, (Date.now() - new Date(runtime.updated)) / 86400000);
  const text = `portable, ${Math.floor(days)}d`;
  if (days <= RUNTIME_DAYS_MAX) return html`<span title=${runtime.id}>${text}</span>`;
  return html`<${State} of=${text} as="busy" />${" "}
    <span class="why">To update it, run: ansible-playbook upgrade.yml -e warren_runtime_refresh=true</span>`;
}

function Reservation({used, all, show = Number}) {
  if (!all) return used ? show(used) : "";
  return html`<span class="share"><${Bar} share=${100 * used / all} label="reserved" /> ${show(used)} of ${show(all)}</span>`;
}

function Conditions({node}) {
  return (node.conditions || []).filter(each => each.state !== "ok").map(each => html`<div key=${each.subsystem}>
    <${State} of=${`${each.subsystem} is ${each.state}`} as=${each.state === "failing" ? "bad" : "busy"} />
    ${each.message && html` <span class="why">${each.message}</span>`}</div>`);
}

function DrainStatus({node}) {
  const label = node.availability === "drain" ? "draining" : "not accepting new tasks";
  return html`<div><${State} of=${label} as="busy" />
    ${node.departures.length > 0 && html`<ul class="leaving">${node.departures.map(each => html`<li key=${each.service}>
      <a href=${serviceUrl(each.service)}>${each.service}</a> ${count(each.tasks, "task")}${each.reason && `: ${each.reason}`}</li>`)}</ul>`}
    ${node.availability === "drain" && !node.departures.length && " no tasks remaining"}</div>`;
}

function Availability({node}) {
  const path = action => `/nodes/${pathSegment(node.name)}/${action}`;
  const action = !node.availability || node.availability === "active"
    ? {text: "Drain", description: `The tasks on ${node.name} will move to other nodes, and no new tasks will be scheduled on it.`, path: path("drain"), done: "Drain started."}
    : {text: "Activate", description: `${node.name} will accept tasks again.`, path: path("activate"), done: "Node activated."};
  return html`<${Actions} actions=${[action]} quiet=${true} nodes=${true} />`;
}
