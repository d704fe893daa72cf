// The list of nodes, with their state, their usage and their reservations.
import {html} from "./preact.js";
import {affects} from "./live.js";
import {useQuery} from "./routing.js";
import {Link} from "./links.js";
import {Labels} from "./parts.js";
import {ListPage, RadioGroup} from "./lists.js";
import {ReadOnlyNotice} from "./actions.js";
import {useNodeLoads} from "./node-loads.js";
import {
  ConditionState, Cpus, Devices, DrainStatus, FloatingAddresses, Memory, NodeActions, NodeState, Runtime,
  floatingAddresses, hasDevices, isActive,
} from "./node-parts.js";

const STATES = [["", "all"], ["ready", "ready"], ["down", "down"]];
const AVAILABILITIES = [["", "all"], ["drain", "drain"], ["pause", "pause"]];

export function Nodes() {
  const [{state, availability}, change] = useQuery();
  const loads = useNodeLoads();
  const columns = [
    ["Node", node => html`<${Name} node=${node} />`],
    ["State", node => html`<${Status} node=${node} />`],
    ["Tasks", node => node.tasks],
    ["CPUs", node => html`<${Cpus} node=${node} load=${loads.get(node.name)} />`],
    ["Memory", node => html`<${Memory} node=${node} load=${loads.get(node.name)} />`],
    ["Version", node => html`<${Version} node=${node} />`],
    ["", node => html`<${NodeActions} node=${node} inList />`],
  ];
  const filters = html`
    <${RadioGroup} name="Show" value=${state} choices=${STATES} onChange=${state => change({state})} />
    <${RadioGroup} name="Availability" value=${availability} choices=${AVAILABILITIES}
      onChange=${availability => change({availability})} />`;
  return html`<${ListPage} title="Nodes" noun="node" path="/nodes" params=${{stale: true, state, availability}}
      concerns=${each => affects(each, "nodes") || affects(each, "services")} searchLabel="Name" filters=${filters}
      columns=${columns} keyOf=${node => node.id} empty="No nodes have joined the cluster.">
    <${ReadOnlyNotice} method="ApplyNode" /><//>`;
}

function Name({node}) {
  const role = node.leader ? "leader" : node.roles.find(each => each === "manager");
  return html`<strong><${Link} kind="node" name=${node.name} /></strong> <span class="quiet">${role}</span>
    <${Labels} of=${node.labels} />${hasDevices(node) && html`<${Devices} node=${node} />`}`;
}

function Status({node}) {
  const problems = node.state === "ready" ? node.conditions.filter(each => each.state !== "ok") : [];
  return html`<${NodeState} node=${node} />
    ${problems.map(each => html`<div key=${each.subsystem}>
      <${ConditionState} condition=${each} label=${`${each.subsystem} is ${each.state}`} />
      ${" "}<span class="why">${each.message}</span></div>`)}
    <${FloatingAddresses} of=${floatingAddresses(node).filter(each => each.held || each.problem)} />
    ${!isActive(node) && html`<${DrainStatus} node=${node} />`}`;
}

function Version({node: {description}}) {
  const runtime = description.host_runtime;
  return html`${description.warren}
    ${runtime.name === "portable" && html`<div><${Runtime} runtime=${runtime} /></div>`}`;
}
