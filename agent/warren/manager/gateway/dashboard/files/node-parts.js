// The parts that the list of nodes and the page of a node share.
import {html} from "./preact.js";
import {Time, count, parseBytes, size} from "./format.js";
import {Link, urlOf} from "./links.js";
import {Bar, State} from "./parts.js";
import {Actions} from "./actions.js";

const RUNTIME_DAYS_MAX = 60;
const CONDITION_CLASSES = {ok: "good", failing: "bad"};
const INVENTORY_NOTE = "If the inventory sets warren_node_availability for this host, site.yml resets it.";
const MOVES_VOLUMES = "Each volume is copied to another node. Its tasks stop for the final copy, and then start there.";

export const isActive = node => !node.availability || node.availability === "active";
export const isUnreachable = node => node.state !== "ready" || Boolean(node.silent_since);

export function NodeState({node}) {
  const reason = node.message || node.disk_trouble;
  return html`<${State} of=${node.silent_since ? "silent" : node.state} />
    ${" "}<span class="quiet node-since">since <${Time} at=${node.silent_since || node.since} /></span>
    ${reason && html`<div class="why">${reason}</div>`}`;
}

export const ConditionState = ({condition, label = condition.state}) =>
  html`<${State} of=${label} as=${CONDITION_CLASSES[condition.state] || "busy"} />`;

export function DrainStatus({node}) {
  if (node.availability !== "drain") return html`<div><${State} of="paused, gets no new tasks" as="busy" /></div>`;
  if (!node.departures.length) return html`<div><${State} of="drained" as="busy" /> no tasks remaining</div>`;
  return html`<div><${State} of="draining" as="busy" />
    <ul class="leaving">${node.departures.map(each => html`<li><${Departure} of=${each} /></li>`)}</ul></div>`;
}

// A departure is a service's tasks, a volume, or an image, which only its reason names.
function Departure({of: {service, volume, tasks, reason}}) {
  if (service) {
    return html`<${Link} kind="service" name=${service} /> ${count(tasks, "task")}${reason && `: ${reason}`}`;
  }
  return volume ? html`volume <${Link} kind="volume" name=${volume} />: ${reason}` : reason;
}

const formatCpus = cpus => String(Number(cpus.toFixed(2)));

// `load` is the measured usage of the whole host, which is missing until the node has taken a sample.
export const Cpus = ({node, load}) =>
  html`<${Usage} used=${load?.cpus} reserved=${node.reserved.cpus} all=${node.description.cpus} show=${formatCpus} />`;

export const Memory = ({node, load}) => html`<${Usage} used=${load?.memory_bytes}
  reserved=${node.reserved.memory_bytes} all=${parseBytes(node.description.memory)} show=${size} />`;

function Usage({used, reserved, all, show}) {
  const total = all ? ` of ${show(all)}` : "", isMeasured = used != null && all > 0;
  return html`<div class="node-usage">
    ${isMeasured
      ? html`<span class="share"><${Bar} share=${100 * used / all} label="used" /> ${show(used)}${total} used</span>`
      : "not measured"}
    <span class="quiet">${show(reserved)}${total} reserved</span></div>`;
}

export const hasDevices = ({description: {devices}}) => devices.groups.length + devices.problems.length > 0;

export function Devices({node}) {
  const {groups, problems} = node.description.devices;
  return html`${groups.map(group => html`<div key=${group.kind}>${group.withheld
      ? html`<span class="why">${group.withheld}</span>`
      : `${group.kind}: ${node.reserved.devices[group.kind] || 0} of ${group.names.length} reserved`}</div>`)}
    ${problems.map(problem => html`<div key=${problem} class="why">${problem}</div>`)}`;
}

// The last report of an unreachable node would name a second holder.
export const floatingAddresses = node => isUnreachable(node) ? [] : node.description.floating_addresses || [];

export const FloatingAddresses = ({of}) => of.map(each => html`<div key=${each.address}>
  ${each.held ? "holds" : "standby for"} ${each.address} <span class="why">${each.problem}</span></div>`);

export function Runtime({runtime}) {
  if (runtime.name !== "portable") return runtime.name;
  if (!runtime.updated) {
    return html`<${State} of="portable, age unknown" as="busy" /> <span class="why">${runtime.message}</span>`;
  }
  const days = Math.max(0, (Date.now() - new Date(runtime.updated)) / 86_400_000);
  const text = `portable, ${Math.floor(days)}d`;
  if (days <= RUNTIME_DAYS_MAX) return html`<span title=${runtime.id}>${text}</span>`;
  return html`<${State} of=${text} as="busy" />${" "}
    <span class="why">To update it, run: ansible-playbook upgrade.yml -e warren_runtime_refresh=true</span>`;
}

// In a list, only the most likely action is offered.
export function NodeActions({node, inList = false}) {
  const {name, availability} = node, object = urlOf("node", name);
  const action = (text, description, done, properties) => ({
    text, title: `${text} ${name}`, description: `${description} ${INVENTORY_NOTE}`, done,
    method: "ApplyNode", path: `${object}/${text.toLowerCase()}`, object, versioned: true, ...properties,
  });
  const option = {
    name: "move_volumes", label: "Move local volumes", on: MOVES_VOLUMES,
    off: `Without this, each task that uses one stops until ${name} is activated. The data stays on ${name}.`,
  };
  const actions = [
    !isActive(node) && action("Activate", `${name} accepts tasks again. Tasks that moved away do not return.`,
      "Node activated."),
    availability !== "drain" && action("Drain", `The tasks on ${name} move to other nodes, and it gets no new ones.`,
      "Drain started.", {variant: "danger", option}),
    availability === "drain" && !node.move_volumes && action("Move volumes", "", "Moving the volumes.", {
      title: `Move the local volumes of ${name}`, path: `${object}/drain`, body: {move_volumes: true},
      description: "Each volume is copied to another node, where the tasks that wait for it start.",
      emptyPlan: result => result.moving_volumes.length ? "The node's page shows the progress of each move."
        : `No volume can move: ${name} has none, or their tasks can run on no other node.`,
    }),
    availability !== "pause" && action("Pause", `${name} keeps its tasks, but gets no new ones.`, "Node paused."),
  ].filter(Boolean);
  return html`<${Actions} actions=${inList ? actions.slice(0, 1) : actions} quiet=${inList} />`;
}
