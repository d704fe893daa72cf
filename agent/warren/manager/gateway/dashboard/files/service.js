// A service's page: its state, its tasks, its routes, its usage, its configuration and its revisions.
import {html, useEffect} from "./preact.js";
import {affects, useRead} from "./live.js";
import {navigate, query} from "./routing.js";
import {Time, count} from "./format.js";
import {Link, serviceUrl, urlOf} from "./links.js";
import {ErrorNotice, ImageName, State, WithDigests} from "./parts.js";
import {DetailPage, Facts, Section, Table} from "./lists.js";
import {UsageCharts} from "./charts.js";
import {RevisionList} from "./revisions.js";
import {ServiceActions} from "./service-actions.js";
import {RecentEvents, ServiceSpec} from "./service-spec.js";
import {TaskProblems, TaskTable} from "./task-table.js";
import {ServiceCalls} from "./traffic.js";

const PROBLEMS_SHOWN = 3;
const REVISIONS_SHOWN = 3;
const AUTOSCALE_INTERVAL = 5000;  // Measurements change without a change of the cluster state.
const METRICS = {
  cpu_percent: ["CPU", " %"], memory_percent: ["Memory", " %"], requests_per_second: ["Requests", "/s"],
  prometheus: ["Prometheus", ""],
};

export function Service({name}) {
  const concerns = change => affects(change, "services", name);
  const show = service => service.mode === "job"
    ? html`<${Redirect} to=${urlOf("job", name)} />`
    : html`<${ServiceDetails} service=${service} concerns=${concerns} />`;
  return html`<${DetailPage} title=${name} parent=${["/services", "Services"]}
    path=${`${serviceUrl(name)}?summary=true&stale=true`} concerns=${concerns} show=${show} />`;
}

function Redirect({to}) {
  useEffect(() => navigate(to, {replace: true}), [to]);
  return null;
}

function ServiceDetails({service, concerns}) {
  const {name, status} = service, url = serviceUrl(name);
  const {data: history, error} = useRead(`${url}/history?stale=true`, concerns);
  const rollout = history?.rollouts[0];
  return html`
    <${Headline} status=${status} />
    ${status.warnings.map(text => html`<p key=${text} class="note">${text}</p>`)}
    ${rollout && !rollout.ended && html`<p class="note flow">
      <a href=${`${url}/rollout`}>A rollout is in progress</a><${State} of=${rollout.state} /></p>`}
    <p class="facts"><${ImageName} of=${service.image} />
      <a href=${`/logs${query({service: name})}`}>Logs</a>
      <a href=${`${url}/revisions`}>Revisions</a>
      ${rollout?.ended && html`<a href=${`${url}/rollout`}>Last rollout</a>`}
      ${service.proxy && html`<a href=${`/traffic${query({search: name})}`}>Traffic</a>`}</p>
    <${ServiceActions} service=${service} />
    ${!status.converged && html`<${UnreadyTasks} name=${name} concerns=${concerns} />`}
    <${Section} title="Tasks"><${TaskTable} service=${name} /><//>
    <${Routes} key=${`routes ${service.version}`} name=${name} />
    <${UsageCharts} service=${name} />
    ${service.autoscale && html`<${Autoscaling} service=${service} />`}
    <${ServiceCalls} key=${`calls ${Boolean(service.proxy)}`} service=${service} />
    <${ServiceSpec} service=${service} />
    <${Section} title="Revisions">
      <${ErrorNotice} error=${error} data=${history} />
      ${history && html`<${RevisionList} service=${service} history=${history}
        limit=${REVISIONS_SHOWN} expanded=${1} />`}
      ${history?.revisions.length > REVISIONS_SHOWN && html`<p>
        <a href=${`${url}/revisions`}>All ${history.revisions.length} revisions</a></p>`}<//>
    <${RecentEvents} service=${name} />`;
}

function Headline({status}) {
  const settled = status.stopped ? ["quiet", "stopped"]
    : ["good", `converged: ${count(status.running + status.complete, "task")}`];
  const [kind, text] = status.converged ? settled : [status.failing ? "bad" : "busy", status.reason];
  return html`<p class="headline"><span class=${`health ${kind}`}><${WithDigests} text=${text} /></span></p>`;
}

function UnreadyTasks({name, concerns}) {
  const params = {service: name, unready: true, stale: true, limit: PROBLEMS_SHOWN};
  const {data} = useRead(`/tasks${query(params)}`, concerns);
  if (!data?.total) return null;
  return html`<${Section} title="Tasks that are not ready"><${TaskProblems} tasks=${data.items} />
    ${data.total > PROBLEMS_SHOWN && html`<p>
      <a href=${`/tasks${query({service: name, show: "unready"})}`}>All ${count(data.total, "task")}</a></p>`}<//>`;
}

// Only the leader has the current measurements. Without it, the policy and the last step are still shown.
function Autoscaling({service}) {
  const {data, error} = useRead(`${serviceUrl(service.name)}?summary=true`, () => false, AUTOSCALE_INTERVAL);
  const policy = service.autoscale, step = service.status.autoscale.last_step, now = data?.status.autoscale;
  return html`<${Section} title="Autoscaling">
    <${ErrorNotice} error=${error} data=${data} />
    <${Facts} of=${[
      ["Range", `${policy.min} to ${policy.max} replicas, now ${service.replicas}`],
      ["State", now?.message],
      ["Recommended", now?.recommended && count(now.recommended, "replica")],
      ...(now?.metrics || []).map(metricFact),
      ["Last step", step && html`${step.from_replicas} → ${step.to_replicas} at <${Time} at=${step.at} />:
        ${" "}${step.reason}`],
      ["Windows", `${policy.scale_up_window} up, ${policy.scale_down_window} down`],
    ]} /><//>`;
}

function metricFact({name, value, target, problem}) {
  const [label, unit] = METRICS[name] || [name, ""];
  const measured = value == null ? "not measured" : `${Number(value.toFixed(1))}${unit}`;
  return [label, `${measured}, target ${target}${unit}${problem ? `: ${problem}` : ""}`];
}

function RouteState({route}) {
  const [problem] = route.problems;
  if (problem) return html`<${State} of="problem" as="bad" /> <span class="why">${problem}</span>`;
  if (route.maintenance) return html`<${State} of="maintenance" as="busy" />`;
  return html`<${State} of=${route.pending ? "pending" : "ready"} />`;
}

const ROUTE_COLUMNS = [
  ["Route", route => html`<${Link} kind="route" name=${route.name || route.id}>${route.host}${route.path}<//>`],
  ["State", route => html`<${RouteState} route=${route} />`],
  ["TLS", route => route.certificate ? `${route.tls}, certificate: ${route.certificate}` : route.tls],
  ["Port", route => route.port || "default"],
];

// These are the service's own routes, and the standalone routes that lead to it.
function Routes({name}) {
  const {data, error} = useRead(`/routes${query({service: name, stale: true})}`,
    change => ["routes", "secrets", "nodes"].some(kind => affects(change, kind)));
  if (!error && !data?.total) return null;
  return html`<${Section} title="Routes"><${ErrorNotice} error=${error} data=${data} />
    ${data && html`<${Table} label="Routes" rows=${data.items} keyOf=${route => route.id}
      columns=${ROUTE_COLUMNS} />`}<//>`;
}
