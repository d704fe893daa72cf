// The list of jobs, and the descriptions of schedules and results that the pages of jobs share.
import {html} from "./preact.js";
import {affects} from "./live.js";
import {useQuery} from "./routing.js";
import {Time, duration} from "./format.js";
import {Link, urlOf} from "./links.js";
import {State} from "./parts.js";
import {ListPage, RadioGroup} from "./lists.js";

const RUN_CLASSES = {succeeded: "good", failed: "bad", running: "busy", cancelled: "still"};

export const runUrl = (job, number) => `${urlOf("job", job)}/runs/${number}`;
export const RunState = ({of}) => html`<${State} of=${of} as=${RUN_CLASSES[of]} />`;

export function runDuration(run) {
  if (run.seconds === null) return `${duration((Date.now() - new Date(run.started_at)) / 1000)} so far`;
  return run.seconds < 1 ? "under 1s" : duration(run.seconds);
}

export function Schedule({job}) {
  if (!job.schedule) return "on request";
  return html`<code class="schedule">${job.schedule}</code> <span class="quiet">${job.time_zone}</span>`;
}

export function NextRun({job}) {
  if (job.removing) return html`<${State} of="being removed" as="busy" />`;
  if (job.stopped) return html`<${State} of="stopped" />`;
  return job.schedule && job.paused ? html`<${State} of="paused" />` : html`<${Time} at=${job.next_at} />`;
}

// The result of the last finished run stays visible while a newer run is in progress.
export function LastResult({job}) {
  const run = job.last_run;
  if (!run) return html`<span class="quiet">no result yet</span>`;
  return html`<${RunState} of=${run.state} /> <span class="why">${run.reason}</span>`;
}

export function RunsInProgress({job}) {
  return job.running.slice(-3).map(number => html`<div key=${number}>
    <a href=${runUrl(job.name, number)}>run ${number}</a> <${RunState} of="running" /></div>`);
}

const COLUMNS = [
  ["Job", job => html`<${Link} kind="job" name=${job.name} />`],
  ["Last result", job => html`<${LastResult} job=${job} />`],
  ["Last run", job => html`${job.last_run && html`<div>
    <a href=${runUrl(job.name, job.last_run.number)}>run ${job.last_run.number}</a>${" "}
    <${Time} at=${job.last_run.started_at} /></div>`}<${RunsInProgress} job=${job} />`],
  ["Schedule", job => html`<${Schedule} job=${job} />`],
  ["Next run", job => html`<${NextRun} job=${job} />`],
  ["Stack", job => html`<${Link} kind="stack" name=${job.stack} />`],
];

export function Jobs() {
  const [values, change] = useQuery();
  const filters = html`<${RadioGroup} name="Show" value=${values.show}
    choices=${[["", "all"], ["failed", "last run failed"]]} onChange=${show => change({show})} />`;
  return html`<div class="tasks"><${ListPage} title="Jobs" path="/jobs" noun="job" searchLabel="Name or image"
    params=${{stale: true, "last_run.state": values.show}} concerns=${each => affects(each, "services")}
    filters=${filters} columns=${COLUMNS}
    empty="No jobs yet. A job is a service with mode: job, which runs on request or on a schedule." /></div>`;
}
