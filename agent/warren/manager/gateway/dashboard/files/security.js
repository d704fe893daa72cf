// The report of the security check, with the findings of each check together.
import {html} from "./preact.js";
import {useRead} from "./live.js";
import {query, useQuery} from "./routing.js";
import {Time, count, humanize} from "./format.js";
import {Link} from "./links.js";
import {ErrorNotice, State, Title} from "./parts.js";
import {Search, Section, Table} from "./lists.js";
import {Folded} from "./manifest.js";
import {changesOf} from "./resource-parts.js";

// The check reads every service, which is too costly to repeat after each change of a task.
const INTERVAL = 60_000;
const FINDINGS_SHOWN = 50;
const SEVERITY_CLASSES = {critical: "bad", high: "bad", medium: "busy"};

export function Security() {
  const [values, change] = useQuery();
  const {data, error} = useRead("/security-check", changesOf("cluster"), INTERVAL);
  const search = (values.search || "").trim().toLowerCase();
  const findings = data?.findings.filter(each =>
    [each.check, each.title, each.object, each.message].some(text => text.toLowerCase().includes(search)));
  return html`
    <${Title} of="Security check" />
    <p class="quiet">This page checks the cluster's settings and workloads. To check the hosts too, run the
      playbook <code>audit.yml</code>.</p>
    <div class="filters">
      <${Search} label="Check or object" value=${values.search} onChange=${text => change({search: text})} />
      ${data && html`<span class="quiet" role="status">
        ${count(findings.length, "finding")} at <${Time} at=${data.checked_at} /></span>`}
    </div>
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`
      ${byCheck(findings).map(group => html`<${Check} key=${group[0].check} findings=${group} />`)}
      ${!findings.length && html`<p class="quiet">${search ? "No matching findings." : "No findings."}</p>`}
      <${Section} title="All checks"><${AllChecks} report=${data} /><//>`}`;
}

// The report lists the most severe findings first.
const byCheck = findings =>
  [...new Set(findings.map(each => each.check))].map(check => findings.filter(each => each.check === check));

function Check({findings}) {
  const [{check, severity, title, why}] = findings;
  const heading = html`<${State} of=${severity} as=${SEVERITY_CLASSES[severity]} /> ${title}${" "}
    <span class="quiet">${check}, ${count(findings.length, "finding")}</span>`;
  return html`<details class="check" open=${SEVERITY_CLASSES[severity] === "bad"}>
    <summary>${heading}</summary>
    <p>${why}</p>
    <${Table} label=${title} rows=${findings.slice(0, FINDINGS_SHOWN)} columns=${FINDING_COLUMNS}
      keyOf=${each => `${each.object} ${each.item}`} />
    ${findings.length > FINDINGS_SHOWN &&
      html`<p class="quiet">These are the first ${FINDINGS_SHOWN}. Search to find others.</p>`}
  </details>`;
}

// An object is written as its kind and its name, such as "service web/sidecar". The name of a route is its address.
function objectOf({object}) {
  const [kind, name] = object.split(/[ /:]/);
  if (kind === "route") return html`<a href=${`/routes${query({search: name})}`}>${object}</a>`;
  return name ? html`<${Link} kind=${kind} name=${name}>${object}<//>` : object;
}

// The texts of the report mark commands and keys with backticks.
const withCode = text => text.split("`").map((part, at) => at % 2 ? html`<code>${part}</code>` : part);

const FINDING_COLUMNS = [
  ["Object", objectOf],
  ["Finding", each => each.message],
  ["Fix", each => withCode(each.fix)],
];

function AllChecks({report}) {
  const statuses = [...new Set(report.checks.map(check => check.status))];
  const reasonOf = check => report.not_run.find(each => each.checks.includes(check.id))?.reason;
  const columns = [["Check", check => check.id], ["Looks for", check => check.title], ["Note", reasonOf]];
  return statuses.map(status => {
    const checks = report.checks.filter(check => check.status === status);
    return html`<${Folded} key=${status} title=${`${humanize(status)}: ${checks.length}`}>
      <${Table} label=${status} rows=${checks} columns=${columns} keyOf=${check => check.id} /><//>`;
  });
}
