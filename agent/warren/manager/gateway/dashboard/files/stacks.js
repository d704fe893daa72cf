// The list of stacks, and a stack's page with its URLs, its objects and its logs.
import {html, useState} from "./preact.js";
import {STATUS_INTERVAL, affects, useRead} from "./live.js";
import {pathSegment, query, useQuery} from "./routing.js";
import {count, humanize} from "./format.js";
import {AppLink, Link, urlOf} from "./links.js";
import {Bar, ErrorNotice, ImageName, State, Why, failureMessage} from "./parts.js";
import {DetailPage, Facts, ListPage, Pagination, RadioGroup, Search, Section, Table, pageParams} from "./lists.js";
import {UsageCharts} from "./charts.js";
import {certificateState} from "./certificates.js";
import {Reasons, distance, quiet} from "./resource-parts.js";
import {StackActions} from "./service-actions.js";
import {LogViewer} from "./logs.js";

const HEALTH_CLASSES = {healthy: "good", converging: "busy", failing: "bad", stopped: "quiet"};
const NEVER_IN_STACKS = ["index", "cluster", "leases", "peerings", "rankings", "used_features"];
const URLS_SHOWN = 20;

const affectsServices = change => affects(change, "services");
const affectsObjects = change =>
  affectsServices(change) || Object.keys(change).some(kind => !NEVER_IN_STACKS.includes(kind));
const Health = ({of}) => html`<${State} of=${of} as=${HEALTH_CLASSES[of]} />`;

// During a rollout, more tasks may be running than desired.
const tasksOf = ({running, complete, desired}) => ({ready: Math.min(running + complete, desired), desired});

function ReadyTasks({of: {ready, desired}}) {
  return html`<span class="share">
    <${Bar} share=${100 * ready / (desired || 1)} label="ready" /> ${ready} of ${desired}</span>`;
}

function FirstProblem({stack}) {
  const [first] = stack.problems, others = stack.problem_count - 1;
  const more = others > 0 ? ` (and ${others} more)` : "";
  return first && html`<${Why} text=${`${first.service}: ${first.reason}${more}`} />`;
}

const STACK_COLUMNS = [
  ["Stack", stack => html`<${Link} kind="stack" name=${stack.name} />`],
  ["Health", stack => html`<${Health} of=${stack.health} /> <${FirstProblem} stack=${stack} />`],
  ["Tasks", stack => stack.services > 0 && html`<${ReadyTasks} of=${stack} />`],
  ["Services", stack => stack.services],
  ["Jobs", stack => stack.jobs],
];

export function Stacks() {
  const [values, change] = useQuery();
  const filters = html`<${RadioGroup} name="Show" value=${values.show}
    choices=${[["", "all"], ["unwell", "not healthy"]]} onChange=${show => change({show})} />`;
  return html`<div class="tasks"><${ListPage} title="Stacks" path="/stacks" noun="stack" searchLabel="Name"
    params=${{stale: true, healthy: values.show === "unwell" ? false : ""}} concerns=${affectsServices}
    filters=${filters} columns=${STACK_COLUMNS}
    empty="No stacks yet. Deploy one with warren compose up, or give a declaration an owner." /></div>`;
}

export function Stack({name}) {
  return html`<${DetailPage} title=${name} parent=${["/stacks", "Stacks"]} path=${`${urlOf("stack", name)}?stale=true`}
    concerns=${affectsObjects} show=${stack => html`<${StackDetails} stack=${stack} />`} />`;
}

function StackDetails({stack}) {
  const others = stack.problem_count - stack.problems.length;
  return html`
    <p class="headline"><span class=${`health ${HEALTH_CLASSES[stack.health]}`}>${stack.health}</span>
      ${stack.stopped > 0 && stack.health !== "stopped" && quiet(`, ${stack.stopped} stopped`)}</p>
    <${StackActions} stack=${stack} />
    <${Facts} of=${[
      ["Workloads", `${count(stack.services, "service")}, ${count(stack.jobs, "job")}`],
      ["Tasks", stack.services > 0 && html`<${ReadyTasks} of=${stack} />`],
      ["Owner", stack.owners.join(", ") || "none"],
    ]} />
    ${stack.problems.length > 0 && html`<${Section} title="Problems">
      <ul class="rows">${stack.problems.map(each => html`<li key=${each.service}>
        <${Link} kind="service" name=${each.service} /><${Why} text=${each.reason} /></li>`)}</ul>
      ${others > 0 && html`<p class="quiet">And ${others} more.</p>`}<//>`}
    <${Urls} stack=${stack.name} />
    <${Section} title="Objects"><${Objects} stack=${stack.name} /><//>
    ${stack.services + stack.jobs > 0 && html`
      <${Section} title="Logs"><div class="short-log"><${LogViewer} stack=${stack.name} searchKey="text" /></div><//>
      <${UsageCharts} stack=${stack.name} />`}`;
}

function Certificate({of: {certificate: state, expires_at}}) {
  return html`${certificateState({state, expires_at})}${expires_at && quiet(html`, expiry ${distance(expires_at)}`)}`;
}

const URL_COLUMNS = [
  ["URL", row => html`<${AppLink} url=${row.url} /><${Reasons} of=${row.problems} />`],
  ["Service", row => html`<${Link} kind="service" name=${row.service} />`],
  ["Through", row => row.route ? html`<${Link} kind="route" name=${row.route}>route<//>` : "published port"],
  ["Certificate", row => row.certificate && html`<${Certificate} of=${row} />`],
];

// Certificates and the problems of ingress nodes cause no change event, so this also polls.
function Urls({stack}) {
  const {data, error} = useRead(`/stack-urls/${pathSegment(stack)}?stale=true`, affectsObjects, STATUS_INTERVAL);
  const [showsAll, setShowsAll] = useState(false);
  const urls = data?.urls || [];
  return html`<${Section} title="URLs">
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`<${Table} label="URLs" rows=${showsAll ? urls : urls.slice(0, URLS_SHOWN)} columns=${URL_COLUMNS}
      keyOf=${row => urls.indexOf(row)} empty="No route or published port leads to this stack." />`}
    ${urls.length > URLS_SHOWN && html`<p><button type="button" aria-pressed=${showsAll}
      onClick=${() => setShowsAll(!showsAll)}>Show all ${urls.length}</button></p>`}<//>`;
}

function WorkloadState({of}) {
  if (of.stopped && of.converged) return html`<${State} of="stopped" />`;
  if (failureMessage(of.last_run)) return html`<${State} of="last run failed" as="bad" />`;
  if (!of.converged) return html`<${Health} of=${of.failing ? "failing" : "converging"} />`;
  if (!of.job) return html`<${State} of="converged" />`;
  return of.last_run ? html`<${State} of="last run succeeded" as="good" />` : html`<${State} of="no result yet" />`;
}

const OBJECT_COLUMNS = [
  ["Name", row => html`<${Link} kind=${row.kind} name=${row.name} />`],
  ["Kind", row => humanize(row.kind)],
  ["State", row => row.summary && html`<${WorkloadState} of=${row.summary} />`],
  ["Tasks", row => row.kind === "service" && html`<${ReadyTasks} of=${tasksOf(row.summary)} />`],
  ["Image", row => row.summary && html`<${ImageName} of=${row.summary.image} />`],
  ["Owner", row => row.owner],
];

function Objects({stack}) {
  const [values, change] = useQuery();
  const params = {stale: true, search: values.search, ...pageParams(values)};
  const {data, error} = useRead(`/stack-objects/${pathSegment(stack)}${query(params)}`, affectsObjects);
  return html`
    <div class="filters">
      <${Search} label="Name" value=${values.search} onChange=${search => change({search})} />
      ${data && html`<span class="quiet" role="status">${count(data.total, "object")}</span>`}
    </div>
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`<${Table} label="Objects" rows=${data.items} keyOf=${row => `${row.kind} ${row.name}`}
        columns=${OBJECT_COLUMNS} empty="No matching objects." />
      <${Pagination} total=${data.total} />`}`;
}
