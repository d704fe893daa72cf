// The sections that describe a task template: its containers, their mounts, and their secrets and configs.
import {html} from "./preact.js";
import {count, parseBytes} from "./format.js";
import {Link} from "./links.js";
import {ImageName} from "./parts.js";
import {Section, Table} from "./lists.js";

const MAIN = "main";

// Returns the service's own container, followed by its sidecars.
const containersOf = template => [
  {...template, name: "", role: MAIN},
  ...template.sidecars.map(sidecar => ({...sidecar, role: sidecar.once ? "init container" : "sidecar"})),
];

// Returns the items in a field of all containers, each with the name of its container.
const itemsOf = (template, field) => containersOf(template).flatMap(container =>
  container[field].map(item => ({...item, field, container: container.name || MAIN})));

export function amountsText({cpus, memory, pids, gpus, devices = {}}) {
  return [
    cpus && count(cpus, "CPU"),
    parseBytes(memory) && `${memory} memory`,
    pids && count(pids, "process", "processes"),
    gpus && `GPUs: ${gpus}`,
    ...Object.entries(devices).map(([kind, number]) => `${kind}: ${number}`),
  ].filter(Boolean).join(", ") || "none";
}

export function healthCheckText({http, tcp, exec, interval}) {
  if (http) return `HTTP ${http.path}${http.port ? ` on port ${http.port}` : ""}, every ${interval}`;
  if (tcp) return `TCP${tcp.port ? ` on port ${tcp.port}` : ""}, every ${interval}`;
  return `${exec ? exec.command.join(" ") : "the image's check"}, every ${interval}`;
}

const CONTAINER_COLUMNS = [
  ["Container", each => each.name ? html`${each.name} <span class="quiet">${each.role}</span>` : each.role],
  ["Image", each => html`<${ImageName} of=${each.image} />`],
  ["Reserved", each => amountsText(each.resources.reservations)],
  ["Limits", each => amountsText(each.resources.limits)],
];

// `logsUrl` returns the URL of the logs of a container, by its name.
export function Containers({template, logsUrl}) {
  const logs = ["Logs", each => html`<a href=${logsUrl(each.name)}>${each.name || MAIN}</a>`];
  return html`<${Section} title="Containers">
    <${Table} label="Containers" rows=${containersOf(template)} keyOf=${each => each.name}
      columns=${logsUrl ? [...CONTAINER_COLUMNS, logs] : CONTAINER_COLUMNS} />
    ${template.proxy && html`<p class="quiet">Each task also has a service mesh proxy.</p>`}<//>`;
}

// Shows nothing without rows. The column of containers appears only if there are sidecars.
function ItemTable({title, template, rows, columns}) {
  if (!rows.length) return null;
  const all = template.sidecars.length ? [...columns, ["Container", row => row.container]] : columns;
  return html`<${Section} title=${title}>
    <${Table} label=${title} rows=${rows} keyOf=${row => rows.indexOf(row)} columns=${all} /><//>`;
}

function MountSource({mount}) {
  if (mount.type !== "volume") return mount.source ? html`<code>${mount.source}</code>` : "memory";
  if (!mount.per_slot) return html`<${Link} kind="volume" name=${mount.source} />`;
  return html`<a href=${`/volumes?search=${encodeURIComponent(`${mount.source}-`)}`}>${mount.source}-SLOT</a>`;
}

const MOUNT_COLUMNS = [
  ["Source", mount => html`<${MountSource} mount=${mount} />`],
  ["Type", mount => mount.type],
  ["Path", mount => html`<code>${mount.target}</code>`],
  ["Access", mount => mount.read_only ? "read-only" : "read-write"],
];

export const Mounts = ({template}) => html`<${ItemTable} title="Mounts" template=${template}
  rows=${itemsOf(template, "mounts")} columns=${MOUNT_COLUMNS} />`;

function fileTarget({field, name, target, env}) {
  const path = target.startsWith("/") ? target : `/run/${field}/${target || name}`;
  return [env && `$${env}`, (target || !env) && path].filter(Boolean).join(", ");
}

function updatePolicy(file) {
  if (file.version) return "fixed";
  return file.follow ? "follows new versions" : "until the next change";
}

const kindOf = file => file.field === "secrets" ? "secret" : "config";

const FILE_COLUMNS = [
  ["Name", file => html`<${Link} kind=${kindOf(file)} name=${file.name} />`],
  ["Kind", kindOf],
  ["Version", file => html`${file.pinned} <span class="quiet">${updatePolicy(file)}</span>`],
  ["Target", file => html`<code>${fileTarget(file)}</code>`],
];

export const Files = ({template}) => html`<${ItemTable} title="Secrets and configs" template=${template}
  rows=${[...itemsOf(template, "secrets"), ...itemsOf(template, "configs")]} columns=${FILE_COLUMNS} />`;
