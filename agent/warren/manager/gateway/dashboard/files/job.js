// A job's page: its last result, its schedule, its runs and its settings.
import {html} from "./preact.js";
import {affects, useRead} from "./live.js";
import {query, useQuery} from "./routing.js";
import {Time, count} from "./format.js";
import {serviceUrl, urlOf} from "./links.js";
import {ErrorNotice, failureMessage} from "./parts.js";
import {DetailPage, Facts, Pagination, Section, Table} from "./lists.js";
import {JobActions} from "./job-actions.js";
import {NextRun, RunState, RunsInProgress, Schedule, runDuration, runUrl} from "./jobs.js";
import {RecentEvents, ServiceSpec} from "./service-spec.js";

const RUNS_PER_PAGE = 20;
const CONCURRENCY = {allow: "both run", forbid: "the new run is skipped", replace: "the old run is stopped"};
const ON_LOST = {retry: "the task is retried", fail: "the run fails"};

export function Job({name}) {
  const concerns = change => affects(change, "services", name);
  return html`<${DetailPage} title=${name} parent=${["/jobs", "Jobs"]} path=${`${urlOf("job", name)}?stale=true`}
    concerns=${concerns} show=${job => html`<${JobDetails} job=${job} concerns=${concerns} />`} />`;
}

function JobDetails({job, concerns}) {
  const {name} = job;
  const {data: service, error} = useRead(`${serviceUrl(name)}?summary=true&stale=true`, concerns);
  return html`
    <${Headline} job=${job} />
    <${RunsInProgress} job=${job} />
    ${job.removing && html`<p class="note">This job is being removed.</p>`}
    ${job.stopped && html`<p class="note">This job is stopped. It does not run until it is started.</p>`}
    ${service?.status.warnings.map(text => html`<p key=${text} class="note">${text}</p>`)}
    <${ErrorNotice} error=${error} data=${service} />
    ${service && html`<${JobActions} job=${service} />`}
    <${Section} title="Schedule"><${ScheduleDetails} job=${job} /><//>
    <${Section} title="Runs"><${Runs} name=${name} concerns=${concerns} /><//>
    ${service?.job && html`<${Section} title="Policies"><${Policies} policy=${service.job} /><//>`}
    ${service && html`<${ServiceSpec} service=${service} />`}
    <${RecentEvents} service=${name} />`;
}

function Headline({job}) {
  const run = job.last_run, failure = failureMessage(run);
  if (!run) return html`<p class="headline quiet">No run has finished with a result yet.</p>`;
  return html`<p class="headline flow">
    <span class=${`health ${failure ? "bad" : "good"}`}>${failure || `run ${run.number} succeeded`}</span>
    <span class="quiet"><${Time} at=${run.ended_at} /></span>
    <a href=${runUrl(job.name, run.number)}>View the run</a></p>`;
}

function ScheduleDetails({job}) {
  if (!job.schedule) return html`<p class="quiet">This job has no schedule. It runs only on request.</p>`;
  const {skipped, time_zone: zone} = job;
  const times = job.next_times.map(at => html`<li key=${at}><time datetime=${at}>${inZone(at, zone)}</time></li>`);
  return html`
    <${Facts} of=${[
      ["Schedule", html`<${Schedule} job=${job} />`],
      ["Next run", (job.next_at || job.paused) && html`<${NextRun} job=${job} />
        ${job.next_at && html` <span class="quiet">local time</span>`}`],
      ["Next times", times.length > 0 && html`<ol>${times}</ol>`],
    ]} />
    ${skipped && html`<p class="note">${count(skipped.count, "run")} skipped since${" "}
      <${Time} at=${skipped.first} />: ${skipped.reason}.</p>`}`;
}

function inZone(at, timeZone) {
  const format = {
    weekday: "short", day: "numeric", month: "short", year: "numeric", hour: "2-digit", minute: "2-digit",
    timeZoneName: "short",
  };
  try {
    return new Date(at).toLocaleString("en-GB", {...format, timeZone});
  } catch {  // The browser may not know a time zone that the manager knows.
    return new Date(at).toLocaleString("en-GB", {...format, timeZone: "UTC"});
  }
}

export function triggerOf(run) {
  if (run.scheduled_at) return "schedule";
  return run.started_by ? `started by ${run.started_by}` : "request";
}

const RUN_COLUMNS = [
  ["Run", run => html`<a href=${runUrl(run.job, run.number)}>run ${run.number}</a>`],
  ["Result", run => html`<${RunState} of=${run.state} /> <span class="why">${run.reason || run.waiting_for}</span>`],
  ["Trigger", triggerOf],
  ["Started", run => html`<${Time} at=${run.started_at} />`],
  ["Duration", runDuration],
  ["Completed", run => `${run.successes} of ${run.completions}`],
];

function Runs({name, concerns}) {
  const [values] = useQuery();
  const params = {stale: true, limit: RUNS_PER_PAGE, offset: RUNS_PER_PAGE * ((Number(values.page) || 1) - 1)};
  const {data, error} = useRead(`${serviceUrl(name)}/runs${query(params)}`, concerns);
  return html`<${ErrorNotice} error=${error} data=${data} />
    ${data && html`<div class="tasks"><${Table} label="Runs" rows=${data.items} keyOf=${run => run.number}
        columns=${RUN_COLUMNS} empty="This job has not run yet." /></div>
      <${Pagination} total=${data.total} size=${RUNS_PER_PAGE} />`}`;
}

function Policies({policy}) {
  return html`<${Facts} of=${[
    ["Completions", `${count(policy.completions, "task")}, ${policy.parallelism} at a time`],
    ["Backoff limit", count(policy.backoff_limit, "failure")],
    ["Deadline", policy.deadline === "0s" ? "none" : policy.deadline],
    ["On overlap", CONCURRENCY[policy.concurrency]],
    ["On a lost node", ON_LOST[policy.on_lost]],
    ["Late start", policy.starting_deadline !== "0s" && `skipped after ${policy.starting_deadline}`],
    ["History", `${count(policy.history, "run")}, with tasks and logs for ${policy.keep_for}`],
  ]} />`;
}
