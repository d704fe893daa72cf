// A task's page: its state, the reason for its last exit, its containers and its usage.
import {html} from "./preact.js";
import {affects} from "./live.js";
import {query} from "./routing.js";
import {Time, count} from "./format.js";
import {Link, serviceUrl, urlOf} from "./links.js";
import {Why} from "./parts.js";
import {DetailPage, Facts, Section} from "./lists.js";
import {UsageCharts} from "./charts.js";
import {Containers, Files, Mounts, healthCheckText} from "./containers.js";
import {TaskActions} from "./job-actions.js";
import {runUrl} from "./jobs.js";
import {TaskNode, TaskState, hasEnded, taskReason} from "./task-table.js";
import {TerminalLink} from "./terminal-link.js";

export function Task({id}) {
  // An ID starts with the name of the task's service.
  const concerns = change => affects(change, "services") &&
    (!Array.isArray(change.services) || change.services.some(name => id.startsWith(`${name}-`)));
  return html`<${DetailPage} title=${id} parent=${["/tasks", "Tasks"]} path=${`${urlOf("task", id)}?stale=true`}
    concerns=${concerns} show=${task => html`<${TaskDetails} task=${task} />`} />`;
}

function TaskDetails({task}) {
  const {template} = task;
  const logsUrl = container => `/logs${query({service: task.service, id: task.id, container})}`;
  return html`
    <p class="headline"><${TaskState} task=${task} /> <${Why} text=${taskReason(task)} /></p>
    ${task.last_log && html`<pre class="last-log" aria-label="Last log line before the failure">${task.last_log}</pre>`}
    ${task.node && html`<p class="facts"><a href=${logsUrl()}>Logs</a><${TerminalLink} task=${task} /></p>`}
    <${TaskActions} task=${task} />
    <${Section} title="Status"><${Facts} of=${statusFacts(task)} /><//>
    ${task.node && html`<${UsageCharts} task=${task.id} />`}
    <${Containers} template=${template} logsUrl=${task.node && logsUrl} />
    <${Mounts} template=${template} />
    <${Files} template=${template} />`;
}

function statusFacts(task) {
  const check = task.template.health;
  return [
    ["Name", task.name],
    [task.run ? "Job" : "Service", html`<${Link} kind=${task.run ? "job" : "service"} name=${task.service} />`],
    ["Run", task.run > 0 && html`<a href=${runUrl(task.service, task.run)}>run ${task.run}</a>`],
    ["Revision", html`<a href=${`${serviceUrl(task.service)}/revisions`}>revision ${task.revision}</a>`],
    ["Node", task.node ? html`<${TaskNode} task=${task} />` : "not assigned"],
    ["Address", task.template.network_mode === "host" ? "the node's (host network)" : task.address],
    ["Desired state", !hasEnded(task) && task.desired],
    ["Created", html`<${Time} at=${task.created_at} />`],
    ["State since", html`<${Time} at=${task.since} />`],
    ["Health", task.health !== "none" && task.health],
    ["Health check", check ? healthCheckText(check) : "none"],
    ["Check output", task.health_output],
    ["Restarts", task.failures ? `${count(task.failures, "failure")} in a row` : "none recently"],
    ["Last exit code", task.exit_code],
    ["Image digest", task.image_digest && html`<code>${task.image_digest}</code>`],
  ];
}
