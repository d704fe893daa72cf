// The sections that the pages of services and jobs share: their configuration and their events.
import {html} from "./preact.js";
import {useEvents} from "./live.js";
import {query} from "./routing.js";
import {Time, humanize} from "./format.js";
import {Link, Links, serviceUrl} from "./links.js";
import {ErrorNotice, Events, Labels} from "./parts.js";
import {Facts, Section} from "./lists.js";
import {Containers, Files, Mounts, healthCheckText} from "./containers.js";

export function ServiceSpec({service}) {
  const logsUrl = container => `/logs${query({service: service.name, container})}`;
  const placement = placementFacts(service);
  return html`
    <${Section} title="Configuration"><${Facts} of=${generalFacts(service)} /><//>
    <${Containers} template=${service} logsUrl=${logsUrl} />
    <${Mounts} template=${service} />
    <${Files} template=${service} />
    ${placement.some(([, value]) => value) && html`<${Section} title="Placement"><${Facts} of=${placement} /><//>`}`;
}

export function RecentEvents({service}) {
  const {data, error} = useEvents({service, limit: 10});
  return html`<${Section} title=${html`<a href=${`/events${query({service})}`}>Events</a>`}>
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`<${Events} items=${data.items} withService=${false} />`}<//>`;
}

const codeList = items => items.length > 0 && html`<ul>${items.map(item => html`
  <li key=${item}><code>${item}</code></li>`)}</ul>`;
const serviceLinks = names => names.length > 0 && html`<${Links} kind="service" names=${names} />`;

function generalFacts(service) {
  const isJob = service.mode === "job", by = service.provenance?.changed_by;
  const command = [...service.command, ...service.args];
  return [
    ["Replicas", !isJob && (service.mode === "global" ? "one per node" : service.replicas)],
    ["Revision", html`<a href=${`${serviceUrl(service.name)}/revisions`}>revision ${service.revision}</a>`],
    ["Stack", service.stack && html`<${Link} kind="stack" name=${service.stack} />`],
    ["Owner", service.owner && html`<${Link} kind="stack" name=${service.owner} />`],
    ["Updated", html`<${Time} at=${service.updated_at} />${by && ` by ${by}`}`],
    ["Address", !isJob && service.vip],
    ["Ports", service.ports.map(portText).join(", ")],
    ["Network", service.network_mode === "host" && "the node's (host network)"],
    ["Proxy", service.proxy && `${service.mtls} mTLS`],
    ["Exported to", service.export_to.length > 0 && html`<${Links} kind="peering" names=${service.export_to} />`],
    ["Depends on", service.depends_on.length > 0 && html`<${Dependencies} of=${service.depends_on} />`],
    ["Health check", service.health && healthCheckText(service.health)],
    ["Updates", !isJob && humanize(service.update?.strategy || "rolling")],
    ["Stateful", service.stateful && `yes, ${service.slot_order} start`],
    ["Command", command.length > 0 && html`<code>${JSON.stringify(command)}</code>`],
    ["Environment", Object.keys(service.env).length > 0 && html`<details>
      <summary>${Object.keys(service.env).join(", ")}</summary><${Labels} of=${service.env} /></details>`],
    ["Labels", Object.keys(service.labels).length > 0 && html`<${Labels} of=${service.labels} />`],
  ];
}

function Dependencies({of}) {
  return html`<ul>${of.map(({service, condition}) => html`<li key=${service}>
    <${Link} kind="service" name=${service} />${" "}
    <span class="quiet">${humanize(condition.replace("service_", ""))}</span></li>`)}</ul>`;
}

function placementFacts({placement, priority, preempts}) {
  return [
    ["Constraints", codeList(placement.constraints)],
    ["Spread over", codeList(placement.spread)],
    ["Packing", placement.pack && "fills one node after another"],
    ["Per node", placement.max_per_node > 0 && `at most ${placement.max_per_node}`],
    ["With", serviceLinks(placement.with)],
    ["Apart from", serviceLinks(placement.apart_from)],
    ["Ranking", placement.ranking && html`<${Link} kind="ranking" name=${placement.ranking} />
      ${placement.ranking_required && " (required)"}`],
    ["Priority", (priority !== "normal" || preempts) && `${priority}${preempts ? ", preempts lower ones" : ""}`],
  ];
}

function portText(port) {
  const range = first => port.target_end ? `${first}-${first + port.target_end - port.target}` : first;
  const published = port.published ? `${port.address ? `${port.address}:` : ""}${range(port.published)} → ` : "";
  const protocol = port.protocol === "tcp" ? "" : `/${port.protocol}`;
  return `${published}${range(port.target)}${protocol}${port.mode === "host" ? " (host mode)" : ""}`;
}
