// The page of one node: its state, conditions, usage, tasks, host and volumes.
import {html, useContext} from "./preact.js";
import {affects, useRead} from "./live.js";
import {query} from "./routing.js";
import {Time, count, humanize} from "./format.js";
import {Link, Links, urlOf} from "./links.js";
import {ErrorNotice, Labels, SessionContext, State} from "./parts.js";
import {DetailPage, Facts, PAGE_SIZE, Section, Table} from "./lists.js";
import {UsageCharts} from "./charts.js";
import {useNodeLoads} from "./node-loads.js";
import {TaskTable} from "./task-table.js";
import {
  ConditionState, Cpus, Devices, DrainStatus, FloatingAddresses, Memory, NodeActions, NodeState, Runtime,
  floatingAddresses, hasDevices, isActive, isUnreachable,
} from "./node-parts.js";

export function Node({name}) {
  return html`<${DetailPage} title=${name} parent=${["/nodes", "Nodes"]} path=${`${urlOf("node", name)}?stale=true`}
    concerns=${each => affects(each, "nodes") || affects(each, "services")} show=${node => html`
      <${Summary} node=${node} />
      <${Conditions} node=${node} />
      <${UsageCharts} node=${node.name} />
      <${Section} title="Tasks"><${TaskTable} node=${node.name} /><//>
      <${Host} node=${node} />
      <${Volumes} node=${node} />`} />`;
}

function Summary({node}) {
  const load = useNodeLoads().get(node.name);
  const roles = [...node.roles, node.leader && "leader", node.edge && "edge", node.border && "border"];
  const floating = floatingAddresses(node);
  const canPlan = useContext(SessionContext).methods.includes("PlanOutage");
  return html`
    <div class="headline"><${NodeState} node=${node} /></div>
    <${NodeActions} node=${node} />
    <${Facts} of=${[
      ["Roles", roles.filter(Boolean).join(", ")],
      ["Availability", isActive(node) ? "active" : html`<${DrainStatus} node=${node} />`],
      ["Drain deadline", node.drain_deadline && html`<${Time} at=${node.drain_deadline} />`],
      ["Floating addresses", floating.length > 0 && html`<${FloatingAddresses} of=${floating} />`],
      ["CPUs", html`<${Cpus} node=${node} load=${load} />`],
      ["Memory", html`<${Memory} node=${node} load=${load} />`],
      ["GPUs, devices", hasDevices(node) && html`<${Devices} node=${node} />`],
      ["Labels", Object.keys(node.labels || {}).length > 0 && html`<${Labels} of=${node.labels} />`],
      ["If it is lost", canPlan && html`<a href=${`/outage-plan${query({node: node.name})}`}>Outage plan</a>`],
    ]} />
    ${node.held_ports.map(held => html`<p class="note">Port ${held.port}/${held.protocol} of
      ${" "}<${Link} kind="service" name=${held.service} /> is not available here: ${held.holder}</p>`)}`;
}

const CONDITION_COLUMNS = [
  ["Subsystem", each => humanize(each.subsystem)],
  ["State", each => html`<${ConditionState} condition=${each} />`],
  ["Since", each => html`<${Time} at=${each.since} />`],
  ["Reason", each => each.message && html`<span class="why">${each.message}</span>`],
];

// The conditions that are ok share one line, so that a problem stands out.
function Conditions({node}) {
  const problems = node.conditions.filter(each => each.state !== "ok");
  const working = node.conditions.filter(each => each.state === "ok").map(each => humanize(each.subsystem));
  return html`<${Section} title="Conditions">
    ${isUnreachable(node) && html`<p class="note">The node is not reporting, so its conditions may be outdated.</p>`}
    ${problems.length > 0 && html`<${Table} label="Conditions" rows=${problems} keyOf=${each => each.subsystem}
      columns=${CONDITION_COLUMNS} />`}
    ${working.length > 0 && html`<p><${State} of="ok" as="good" /> ${working.join(", ")}</p>`}
    ${!node.conditions.length && html`<p class="quiet">The node has not reported any conditions.</p>`}<//>`;
}

function Host({node}) {
  const {description, mesh} = node;
  return html`<${Section} title="Host"><${Facts} of=${[
    ["Warren", description.warren],
    ["System", [description.os, description.architecture].filter(Boolean).join(", ")],
    ["Kernel", description.kernel],
    ["Containers", description.runtime],
    ["Runtime", html`<${Runtime} runtime=${description.host_runtime} />`],
    ["Address", description.address],
    ["Public address", description.public_address],
    ["Mesh address", mesh.address],
    ["Mesh endpoint", mesh.endpoint],
    ["Task subnet", mesh.subnet],
    ["Border address", node.border_address],
    ["Joined", html`<${Time} at=${node.joined_at} />`],
    ["ID", html`<code>${node.id}</code>`],
  ]} /><//>`;
}

const VOLUME_COLUMNS = [
  ["Volume", volume => html`<${Link} kind="volume" name=${volume.name} />`],
  ["Driver", volume => volume.driver],
  ["Services", volume => html`<${Links} kind="service" names=${volume.services} />`],
];

function Volumes({node}) {
  const params = {node: node.name, stale: true, limit: PAGE_SIZE};
  const concerns = each => affects(each, "volumes") || affects(each, "services");
  const {data, error} = useRead(`/volumes${query(params)}`, concerns);
  const {volume_drivers: drivers, custom_volume_drivers: custom} = node.description;
  const more = data ? data.total - data.items.length : 0;
  return html`<${Section} title="Volumes">
    ${drivers.length > 0 && html`<p class="quiet">Drivers: ${drivers.join(", ")}</p>`}
    ${custom.filter(each => each.problem).map(each => html`<p key=${each.name} class="note bad">
      The driver ${each.name} is not available: ${each.problem}</p>`)}
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`<${Table} label="Volumes" rows=${data.items} keyOf=${volume => volume.id} columns=${VOLUME_COLUMNS}
      empty="No volume is on this node." />`}
    ${more > 0 && html`<p><a href=${`/volumes${query({search: node.name})}`}>${count(more, "more volume")}</a></p>`}
  <//>`;
}
