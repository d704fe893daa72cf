// The list of routes, and the page of one route.
import {html} from "./preact.js";
import {STATUS_INTERVAL, useRead} from "./live.js";
import {pathSegment, query, useQuery} from "./routing.js";
import {parseBytes} from "./format.js";
import {Link} from "./links.js";
import {State} from "./parts.js";
import {DetailPage, Facts, ListPage, Section} from "./lists.js";
import {UsageCharts} from "./charts.js";
import {CertificateFacts} from "./certificates.js";
import {Manifest} from "./manifest.js";
import {
  Notes, ReadSection, Reasons, changesOf, createWith, distance, labelsFact, ownerFacts, quiet, useStaleIfLeaderless,
} from "./resource-parts.js";

// The reports of ingress nodes reach only the leader and cause no change event, so the pages also poll.
const CONCERNS = changesOf("routes", "services", "secrets", "nodes", "imports");

const addressOf = route => route.host + (route.path === "/" ? "" : route.path);

export function Routes() {
  const [values, change] = useQuery();
  const filters = values.service &&
    html`<button type="button" onClick=${() => change({service: ""})}>Service ${values.service} ×</button>`;
  return html`<${ListPage} title="Routes" path="/routes" noun="route" searchLabel="Host, name or service"
    params=${{stale: useStaleIfLeaderless(), service: values.service}} concerns=${CONCERNS} interval=${STATUS_INTERVAL}
    filters=${filters} columns=${COLUMNS} keyOf=${route => route.id}
    empty=${createWith("No routes yet. To publish a service under a host name, add routes to it, or run",
      "warren route create")} />`;
}

const COLUMNS = [
  ["Route", route => html`<${Link} kind="route" name=${route.name || route.id}>${addressOf(route)}<//>
    ${route.name && html` ${quiet(route.name)}`}`],
  ["State", route => html`${stateOf(route)}<${Reasons} of=${route.problems} />`],
  ["To", targetOf],
  ["TLS", route => html`${tlsOf(route)}
    ${route.expires_at && html`<div class="quiet">expiry ${distance(route.expires_at)}</div>`}`],
  ["Access", route => restrictionsOf(route).map(([name]) => name).join(", ") || quiet("anyone")],
];

function stateOf(route) {
  if (route.problems.length) return html`<${State} of="problem" as="bad" />`;
  if (route.maintenance) return html`<${State} of="maintenance" as="busy" />`;
  return route.pending ? html`<${State} of="pending" />` : html`<${State} of="ready" />`;
}

function targetOf(route) {
  if (route.redirect) return html`redirect to <code>${route.redirect}</code>`;
  return html`<${Link} kind="service" name=${route.service} />${route.port && quiet(` port ${route.port}`)}`;
}

function tlsOf(route) {
  if (route.tls !== "auto") return route.tls;
  if (route.tls_from) return `imported from ${route.tls_from}`;
  return route.tls_secret ? "own certificate" : "ACME";
}

const secretLink = name => name && html`<${Link} kind="secret" name=${name} />`;

// Returns the rules that limit who may use a route, as facts.
const restrictionsOf = ({allow, users_secret, client_ca_secret, forward_auth: auth, rate_limit: rate}) => [
  ["Networks", allow.join(", ")],
  ["Basic auth", secretLink(users_secret)],
  ["Client CA", secretLink(client_ca_secret)],
  ["Forward auth", auth && html`<${Link} kind="service" name=${auth.service} />:${auth.port}${auth.path}`],
  ["Rate limit", rate && `${rate.requests} requests per ${rate.per} from each client`],
].filter(([, value]) => value);

export function Route({name}) {
  const path = `/routes/${pathSegment(name)}`;
  return html`<${DetailPage} title=${name} parent=${["/routes", "Routes"]} concerns=${CONCERNS}
    interval=${STATUS_INTERVAL}
    path=${path + query({stale: useStaleIfLeaderless()})} show=${route => html`
      <p class="headline">${stateOf(route)} <strong class="address">${addressOf(route)}</strong></p>
      <${Notes} of=${route.problems} />
      <${Facts} of=${summaryOf(route)} />
      <${UsageCharts} route=${route.id} />
      ${route.certificate && html`<${RouteCertificate} route=${route} />`}
      <${Section} title="Policies"><${Facts} of=${policiesOf(route)} /><//>
      ${route.name && html`<${Manifest} path=${path} kind="routes" />`}`} />`;
}

const summaryOf = route => [
  ["To", targetOf(route)],
  ["TLS", tlsOf(route)],
  ["Path", `${route.path} (${route.subpaths_only ? "subpaths only" : route.path_match}${route.strip_path ? ", removed before forwarding" : ""})`],
  ["Declared in", !route.name && html`the manifest of <${Link} kind="service" name=${route.service} />`],
  labelsFact(route),
  ...ownerFacts(route.owner, route.name ? `route ${route.name}` : `service ${route.service}`),
];

const namesOf = mapping => Object.keys(mapping).join(", ");

const policiesOf = route => [
  ["Access", !restrictionsOf(route).length && "anyone"],
  ...restrictionsOf(route),
  ["Protocol", route.protocol],
  ["Idle timeout", route.timeout],
  ["Affinity", route.affinity !== "none" && route.affinity],
  ["Concurrency", route.max_requests > 0 && `${route.max_requests} requests per task and ingress node`],
  ["Largest body", parseBytes(route.max_body_size) > 0 && route.max_body_size],
  ["Compression", route.compression && "gzip"],
  ["HSTS", route.hsts?.max_age],
  ["PROXY protocol", route.proxy_protocol !== "none" && route.proxy_protocol],
  ["CA of the tasks", secretLink(route.task_ca_secret)],
  ["Request headers", namesOf(route.request_headers)],
  ["Response headers", namesOf(route.response_headers)],
  ["Error pages", namesOf(route.error_pages)],
];

function RouteCertificate({route}) {
  const params = {stale: true, limit: 1000, search: route.id};
  const read = useRead(`/certificates${query(params)}`, CONCERNS, STATUS_INTERVAL);
  return html`<${ReadSection} title="Certificate" read=${read} show=${({items}) => {
    const certificate = items.find(each => each.routes.includes(route.id));
    return certificate ? html`<${CertificateFacts} of=${certificate} />`
      : html`<p class="quiet">No certificate yet.</p>`;
  }} />`;
}
