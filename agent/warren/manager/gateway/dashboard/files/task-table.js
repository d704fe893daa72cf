// Tables of tasks. The manager filters and paginates them, so their cost does not grow with the number of tasks.
import {html} from "./preact.js";
import {affects, useRead} from "./live.js";
import {query, useQuery} from "./routing.js";
import {Time, count} from "./format.js";
import {Link} from "./links.js";
import {ErrorNotice, State, Why} from "./parts.js";
import {PAGE_SIZE, Pagination, RadioGroup, Search, Table} from "./lists.js";
import {TerminalLink} from "./terminal-link.js";

const SELECTIONS = {"": {ended: false}, unready: {unready: true}, ended: {ended: true}, all: {}};
const CHOICES = [["", "current"], ["unready", "not ready"], ["ended", "ended"], ["all", "all"]];
const SECTION_PAGE_SIZE = 20;  // On the page of a service or a node, other sections follow the table.
const FINAL_STATES = ["stopped", "complete", "failed", "lost"];

export const hasEnded = task => FINAL_STATES.includes(task.state);

// A running task that gets no traffic is not shown as running.
export function TaskState({task}) {
  if (task.state !== "running") return html`<${State} of=${task.state} />`;
  if (task.desired === "draining") return html`<${State} of="draining" as="busy" />`;
  if (task.desired === "stopped") return html`<${State} of="stopping" as="busy" />`;
  return html`<${State} of=${["unhealthy", "starting"].includes(task.health) ? task.health : "running"} />`;
}

export function taskReason(task) {
  const hasExited = task.exit_code !== null && task.state !== "running";
  const reason = task.message || task.health_output || (hasExited ? `exit code ${task.exit_code}` : "");
  return reason && task.failures > 1 ? `${reason}, ${task.failures} times` : reason;
}

export const TaskLink = ({task}) => html`<${Link} kind="task" name=${task.id}>${task.name}<//>`;

// A removed node is reported as "(removed node ID)", and has no page.
export const TaskNode = ({task}) =>
  task.node.startsWith("(") ? task.node : html`<${Link} kind="node" name=${task.node} />`;

const COLUMNS = [
  ["Task", task => html`<${TaskLink} task=${task} />`],
  ["State", task => html`<${TaskState} task=${task} /> <${Why} text=${taskReason(task)} />`],
  ["Service", task => html`<${Link} kind="service" name=${task.service} />`],
  ["Node", task => html`<${TaskNode} task=${task} />`],
  ["Revision", task => task.revision],
  ["Address", task => task.address],
  ["Since", task => html`<${Time} at=${task.since} />`],
  ["Open", task => task.node && html`<span class="flow">
    <a href=${`/logs${query({service: task.service, id: task.id})}`}>Logs</a>
    <${TerminalLink} task=${task} text="Terminal" /></span>`],
];

// Shows the tasks of a service or of a node. The page of all tasks passes its further filters as `children`.
export function TaskTable({service, node, state, children}) {
  const isSection = !children;
  const [values, change] = useQuery();
  const selection = state ? {state} : SELECTIONS[values.show || ""];
  const limit = isSection ? SECTION_PAGE_SIZE : PAGE_SIZE, offset = limit * ((Number(values.page) || 1) - 1);
  const params = {service, node, ...selection, search: values.search, stale: true, limit, offset};
  const {data, error} = useRead(`/tasks${query(params)}`, each => affects(each, "services", service));
  const omitted = isSection && (service ? "Service" : "Node");
  const columns = COLUMNS.filter(([name]) => name !== omitted);
  const isFiltered = Object.values(values).some(Boolean);
  return html`
    <div class="filters">
      <${Search} label="Task, node or reason" value=${values.search} onChange=${search => change({search})} />
      ${children}
      ${!state && html`<${RadioGroup} name="Show" value=${values.show} choices=${CHOICES}
        onChange=${show => change({show})} />`}
      ${data && html`<span class="quiet" role="status">${count(data.total, "task")}</span>`}
    </div>
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`<div class="tasks"><${Table} label="Tasks" rows=${data.items} keyOf=${task => task.id}
        columns=${columns} empty=${isFiltered ? "No matching tasks." : "No current tasks."} /></div>
      <${Pagination} total=${data.total} size=${limit} />`}`;
}

// Lists tasks with their reasons and their last log lines.
export function TaskProblems({tasks}) {
  return html`<ul class="troubles">${tasks.map(task => html`<li key=${task.id}>
    <p><${TaskLink} task=${task} /> <${TaskState} task=${task} />
      ${task.node && html` on <${TaskNode} task=${task} />`} <${Why} text=${taskReason(task)} /></p>
    ${task.last_log && html`<pre>${task.last_log}</pre>`}</li>`)}</ul>`;
}
