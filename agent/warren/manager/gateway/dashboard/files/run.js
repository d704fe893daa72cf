// The page of a job's run: its result, its tasks and their logs.
import {html} from "./preact.js";
import {affects, useRead} from "./live.js";
import {pathSegment, useQuery} from "./routing.js";
import {Time} from "./format.js";
import {serviceUrl, urlOf} from "./links.js";
import {Labels} from "./parts.js";
import {DetailPage, Facts, Pagination, Section, Table} from "./lists.js";
import {RunActions} from "./job-actions.js";
import {RunState, runDuration} from "./jobs.js";
import {triggerOf} from "./job.js";
import {LogViewer} from "./logs.js";
import {TaskLink, TaskNode, TaskState} from "./task-table.js";

const TASKS_PER_PAGE = 20;

export function Run({name, number}) {
  const concerns = change => affects(change, "services", name);
  const {data: job} = useRead(`${serviceUrl(name)}?summary=true&stale=true`, concerns);
  return html`<${DetailPage} title=${`Run ${number} of ${name}`} parent=${[urlOf("job", name), name]}
    path=${`${serviceUrl(name)}/runs/${pathSegment(number)}?stale=true`} concerns=${concerns}
    show=${run => html`<${RunDetails} job=${job} run=${run} />`} />`;
}

function RunDetails({job, run}) {
  const hasLogs = run.tasks.some(task => task.node);
  return html`
    <p class="headline"><${RunState} of=${run.state} /> <span class="why">${run.reason || run.waiting_for}</span></p>
    ${run.last_log && html`<pre class="last-log">${run.last_log}</pre>`}
    ${job && html`<${RunActions} job=${job} run=${run} />`}
    <${Facts} of=${[
      ["Trigger", triggerOf(run)],
      ["Due", run.scheduled_at && html`<${Time} at=${run.scheduled_at} />`],
      ["Started", html`<${Time} at=${run.started_at} />`],
      ["Ended", run.ended_at && html`<${Time} at=${run.ended_at} />`],
      ["Duration", runDuration(run)],
      ["Completed", `${run.successes} of ${run.completions}`],
      ["Failures", run.failures],
      ["Exit code", run.exit_code],
      ["Revision", run.revision],
      ["Arguments", run.args.length > 0 && html`<code>${JSON.stringify(run.args)}</code>`],
      ["Environment", Object.keys(run.env).length > 0 && html`<${Labels} of=${run.env} />`],
    ]} />
    <${Section} title="Tasks"><${RunTasks} run=${run} /><//>
    ${hasLogs && html`<${Section} title="Logs"><div class="short-log">
      <${LogViewer} service=${run.job} run=${run.number} /></div><//>`}`;
}

const TASK_COLUMNS = [
  ["Task", task => html`<${TaskLink} task=${task} />`],
  ["State", task => html`<${TaskState} task=${task} /> <span class="why">${task.message}</span>`],
  ["Node", task => html`<${TaskNode} task=${task} />`],
  ["Exit code", task => task.exit_code],
  ["Failures", task => task.failures],
  ["Since", task => html`<${Time} at=${task.since} />`],
];

function RunTasks({run}) {
  const [values] = useQuery();
  const first = TASKS_PER_PAGE * ((Number(values.page) || 1) - 1);
  const empty = run.ended ? "No tasks or logs of this run are retained." : "No tasks yet.";
  return html`<div class="tasks"><${Table} label="Tasks" rows=${run.tasks.slice(first, first + TASKS_PER_PAGE)}
      keyOf=${task => task.id} columns=${TASK_COLUMNS} empty=${empty} /></div>
    <${Pagination} total=${run.tasks.length} size=${TASKS_PER_PAGE} />`;
}
