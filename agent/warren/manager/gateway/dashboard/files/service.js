// The service view: its tasks as blocks, the reasons why tasks are not running, and its spec.
import {html} from "./preact.js";
import {affects, useEvents, useRead} from "./live.js";
import {pathSegment, query, useQuery} from "./routing.js";
import {Time, count, parseBytes} from "./format.js";
import {serviceUrl} from "./links.js";
import {ErrorNotice, Events, State, Title, failureMessage, statusClass} from "./parts.js";
import {Pagination, Table} from "./lists.js";
import {Actions} from "./actions.js";
import {ServiceCalls} from "./traffic.js";

const TASKS_PER_PAGE = 200;

export function Service({name}) {
  const [values] = useQuery();
  const page = Number(values.page) || 1;
  const affectsService = change => affects(change, "services", name);
  // The list endpoint returns the service without its tasks, of which there may be thousands.
  const found = useRead(`/services${query({name, stale: true, limit: 1})}`, affectsService);
  const tasks = useRead(`/tasks${query({service: name, stale: true, limit: TASKS_PER_PAGE, offset: TASKS_PER_PAGE * (page - 1)})}`, affectsService);
  const history = useRead(`${serviceUrl(name)}/history?stale=true`, affectsService);
  const events = useEvents({service: name, limit: 10});
  const service = found.data?.items[0];
  if (found.data && !service) {
    return html`<${Title} of=${name} /><p>Service ${name} was not found. <a href="/services">All services</a></p>`;
  }
  if (!service) return html`<${Title} of=${name} /><${ErrorNotice} error=${found.error} />`;
  const {status} = service;
  const items = tasks.data?.items || [];
  const isJob = Boolean(service.job);
  const failure = failureMessage(status.last_run);
  const rollout = history.data?.rollouts[0];
  return html`
    <${Title} of=${name} />
    <p class="headline"><span class=${`health ${failure ? "bad" : status.converged ? "good" : status.failing ? "bad" : "busy"}`}>
      ${failure || (status.converged ? isJob ? "converged" : `converged: ${count(status.running + status.complete, "task")}` : status.reason)}</span></p>
    ${status.warnings.map(text => html`<p key=${text} class="note">${text}</p>`)}
    <${ErrorNotice} error=${found.error} data=${service} />
    ${rollout && !rollout.ended && html`<p class="note flow"><a href=${`${serviceUrl(name)}/rollout`}>A rollout is in progress</a>
      <${State} of=${rollout.state} /></p>`}
    <p class="facts"><a href=${`/logs${query({service: name})}`}>Logs</a>
      ${rollout?.ended && html`<a href=${`${serviceUrl(name)}/rollout`}>Last rollout</a>`}
      ${service.proxy && html`<a href=${`/traffic${query({search: name})}`}>Traffic</a>`}
      <a href=${`/events${query({service: name})}`}>Events</a></p>

    <section><h2>Tasks</h2>
      <${ErrorNotice} error=${tasks.error} data=${tasks.data} />
      ${tasks.data && html`<${Blocks} tasks=${items} revision=${service.revision} />
        <${Pagination} total=${tasks.data.total} size=${TASKS_PER_PAGE} />`}
      <${TaskProblems} tasks=${items} /></section>

    <${ServiceCalls} key=${Boolean(service.proxy)} service=${service} />
    <section><h2>Configuration</h2><${ServiceDetails} service=${service} /></section>
    ${history.data && html`<section><h2>Revisions</h2>
      <${Table} label="Revisions" rows=${history.data.revisions} keyOf=${row => row.revision} columns=${REVISIONS} />
      <${RollbackButton} name=${name} revisions=${history.data.revisions} /></section>`}
    ${events.data && html`<section><h2>Events</h2><${Events} items=${events.data.items} withService=${false} /></section>`}`;
}

const isTerminated = task => task.desired !== "running" && ["stopped", "failed", "lost"].includes(task.state);

function stateOf(task) {
  if (task.state === "running" && task.health === "unhealthy") return "unhealthy";
  return task.state;
}

function Blocks({tasks, revision}) {
  const live = tasks.filter(task => !isTerminated(task));
  if (!live.length) return html`<p class="quiet">No running tasks.</p>`;
  return html`<ul class="blocks" aria-label="Tasks">${live.map(task => {
    const state = stateOf(task), isOld = task.revision !== revision;
    const label = `${task.name} ${state} on ${task.node || "no node yet"}, revision ${task.revision}`;
    return html`<li key=${task.id}><a class=${`${statusClass(state)}${isOld ? " old" : ""}`} title=${label} aria-label=${label}
      href=${`/logs${query({service: task.service, task: task.name})}`}>${task.slot || task.node}</a></li>`;
  })}</ul>
  <p class="legend quiet"><span class="good">running</span> <span class="busy">pending</span>
    <span class="bad">failing</span> <span class="old">earlier revision</span></p>`;
}

// Lists the tasks that are not healthy, with their last log lines.
function TaskProblems({tasks}) {
  const found = tasks.filter(task => !isTerminated(task) && statusClass(stateOf(task)) !== "good").slice(0, 20);
  if (!found.length) return null;
  return html`<ul class="troubles">${found.map(task => html`<li key=${task.id}>
    <p><a href=${`/logs${query({service: task.service, task: task.name})}`}>${task.name}</a> <${State} of=${stateOf(task)} />
      ${task.node && html` on ${task.node}`} <span class="why">${reasonOf(task)}</span></p>
    ${task.last_log && html`<pre>${task.last_log}</pre>`}</li>`)}</ul>`;
}

function reasonOf(task) {
  const message = task.message || task.health_output;
  const exit = task.exit_code === null ? "" : `exit code ${task.exit_code}`;
  const times = task.failures > 1 ? `, ${task.failures} times` : "";
  return (message || exit) + times;
}

function ServiceDetails({service}) {
  const limits = service.resources?.limits || {}, labels = Object.entries(service.labels || {});
  const facts = [
    ["Image", html`<code>${service.image}</code>`],
    ["Replicas", service.replicas ?? "one per node"],
    ["Ports", service.ports?.map(portText).join(", ")],
    ["Address", service.vip],
    ["Proxy", service.proxy && `${service.mtls} mTLS`],
    ["Stack", service.stack && html`<a href=${`/services${query({stack: service.stack})}`}>${service.stack}</a>`],
    ["Limits", [limits.cpus && `${limits.cpus} CPUs`, parseBytes(limits.memory) && limits.memory].filter(Boolean).join(", ")],
    ["Labels", labels.length > 0 && html`<ul class="labels">${labels.map(([key, value]) => html`<li key=${key}>${key}=${value}</li>`)}</ul>`],
    ["Owner", service.owner],
    ["Updated", html`<${Time} at=${service.updated_at} />`],
  ];
  return html`<dl>${facts.filter(([, value]) => value || value === 0).map(([name, value]) => html`
    <div key=${name}><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;
}

const REVISIONS = [
  ["Revision", row => row.revision],
  ["Image", row => html`<code>${row.template.image}</code>`],
  ["Tasks", row => row.tasks],
  ["Created", row => html`<${Time} at=${row.created_at} />`],
  ["", row => row.current ? "current" : row.reason],
];

function RollbackButton({name, revisions}) {
  const last = revisions.find(each => !each.current && each.completed_at);
  if (!last) return null;
  return html`<${Actions} actions=${[{
    text: `Roll back to revision ${last.revision}`,
    description: `This starts a rollout that returns ${name} to ${last.template.image}.`,
    path: `/services/${pathSegment(name)}/rollback`,
    body: {revision: last.revision},
    done: "Rollback started.",
  }]} />`;
}

function portText(port) {
  const range = first => port.target_end ? `${first}-${first + port.target_end - port.target}` : first;
  const published = port.published ? `${port.address ? `${port.address}:` : ""}${range(port.published)} → ` : "";
  return `${published}${range(port.target)}${port.protocol && port.protocol !== "tcp" ? `/${port.protocol}` : ""}`;
}
