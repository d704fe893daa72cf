// The federation view: peerings with their links, imports, exports, and imported secrets and configs.
import {html} from "./preact.js";
import {STATUS_INTERVAL, affects, useRead} from "./live.js";
import {useQuery} from "./routing.js";
import {Time, count} from "./format.js";
import {Link, serviceUrl} from "./links.js";
import {ErrorNotice, State, Title} from "./parts.js";
import {Search, Table} from "./lists.js";
import {distance} from "./resource-parts.js";

const LIMIT = 1000;
const PEERING_CLASSES = {connected: "good", disconnected: "bad", pending: "busy", paused: "busy"};
const FILE_CLASSES = {current: "good", pending: "busy", failing: "bad", unavailable: "bad"};

function useList(kind, others, {stale = true, interval = 0} = {}) {
  const concerns = change => [kind, "peerings", ...others].some(each => affects(change, each));
  return useRead(`/${kind}?limit=${LIMIT}${stale ? "&stale=true" : ""}`, concerns, interval);
}

export function Federation() {
  const [values, change] = useQuery();
  // Only the leader knows the last contact and the round trips. Without one, the stored state is shown.
  const stored = useList("peerings", ["services"]);
  const live = useList("peerings", ["services"], {stale: false, interval: STATUS_INTERVAL});
  const peerings = live.data && !live.error ? live : stored;
  const lists = {
    peerings,
    imports: useList("imports", ["services", "nodes"]),
    secrets: useList("secrets", []),
    configs: useList("configs", []),
  };
  const error = Object.values(lists).find(each => each.error)?.error;
  if (!Object.values(lists).every(each => each.data)) {
    return html`<${Title} of="Federation" /><${ErrorNotice} error=${error} />`;
  }

  const files = [["secret", lists.secrets], ["config", lists.configs]]
    .flatMap(([kind, list]) => list.data.items.map(file => ({...file, kind})));
  const search = (values.search || "").trim().toLowerCase();
  const section = (label, rows, columns, namesOf) => html`<section><h2>${label}</h2>
    <${Table} label=${label} columns=${columns} keyOf=${row => `${row.kind} ${row.name} ${row.peering}`}
      rows=${rows.filter(row => [row.name, ...namesOf(row)].some(name => name.includes(search)))}
      empty=${rows.length ? "Nothing matches." : "None."} /></section>`;
  return html`
    <${Title} of="Federation" />
    <div class="filters">
      <${Search} label="Name or peering" value=${values.search} onChange=${text => change({search: text})} />
      <span class="quiet" role="status">${count(peerings.data.total, "peering")}</span>
    </div>
    <${ErrorNotice} error=${error} data=${true} />
    ${Object.entries(lists).filter(([, list]) => list.data.total > LIMIT).map(([kind]) => html`
      <p class="note" key=${kind}>This page covers only the first ${count(LIMIT, kind, kind)}.</p>`)}
    ${peerings.data.total === 0 && html`<p>To share services and secrets with another cluster, run${" "}
      <code>warren peering invite NAME</code>.</p>`}
    ${section("Peerings", peerings.data.items, PEERING_COLUMNS, () => [])}
    ${section("Imports", lists.imports.data.items, IMPORT_COLUMNS, row => row.from)}
    ${section("Exports", exportsOf(peerings.data.items, files), EXPORT_COLUMNS,
      row => row.peers.map(peer => peer.name))}
    ${section("Imported secrets and configs", files.filter(file => file.import), FILE_COLUMNS, row => [row.from])}
    ${section("Offered by peers", peerings.data.items.flatMap(offersOf), OFFER_COLUMNS, row => [row.peering])}`;
}

// Returns what a peer exports to this cluster, whether or not it is imported.
function offersOf({name: peering, catalog}) {
  if (!catalog) return [];
  const files = kind => catalog[`${kind}s`].map(name => ({name, kind, peering}));
  return [...catalog.services.map(each => ({...each, kind: "service", peering})),
    ...files("secret"), ...files("config")];
}

// A peer says which services it imports, but not which secrets and configs.
function exportsOf(peerings, files) {
  const names = [...new Set(peerings.flatMap(peering => peering.exports))].sort();
  const services = names.map(name => ({
    name,
    kind: "service",
    peers: peerings.filter(peering => peering.exports.includes(name))
      .map(peering => ({name: peering.name, imports: peering.catalog?.imported_services.includes(name)})),
  }));
  const exported = files.filter(file => file.export_to?.length);
  return [...services, ...exported.map(file => ({...file, peers: file.export_to.map(name => ({name}))}))];
}

const reasons = lines => lines.map(line => html`<div key=${line} class="why">${line}</div>`);

const PEERING_COLUMNS = [
  ["Peering", row => html`<strong>${row.name}</strong>${" "}
    <span class="quiet">${row.role === "dialer" ? "dialed from here" : "dials in"}</span>`],
  ["State", row => html`<${State} of=${row.state} as=${PEERING_CLASSES[row.state]} />${reasons(row.problems)}`],
  ["Last contact", row => row.state === "pending" && row.invitation_expires_at
    ? html`none, invitation expiry ${distance(row.invitation_expires_at)}` : html`<${Time} at=${row.last_contact} />`],
  ["Links", row => row.links.map(link => html`<div key=${link.block} title=${link.block}>
    <${State} of=${link.up ? "up" : "down"} as=${link.up ? "good" : "bad"} /> <${Link} kind="node" name=${link.node} />
    ${` to ${link.remote_node} `}
    <span class="quiet">${link.up && link.round_trip_ms ? `${link.round_trip_ms} ms`
      : link.since && html`since <${Time} at=${link.since} />`}</span></div>`)],
];

const servedClass = row =>
  row.served_by === "nobody" ? "bad" : row.has_local_service && !row.local_tasks ? "busy" : "good";

const IMPORT_COLUMNS = [
  ["Import", row => html`${row.has_local_service ? html`<a href=${serviceUrl(row.name)}>${row.name}</a>` : row.name}
    ${row.service && row.service !== row.name && html` <span class="quiet">${row.service} in the peer</span>`}`],
  ["Served by", row => html`<${State} of=${row.served_by} as=${servedClass(row)} />
    ${servedClass(row) === "busy" && html` <span class="why">failed over</span>`}
    ${reasons(row.warnings.filter(line => !row.sources.some(each => each.problem && line.includes(each.problem))))}`],
  ["Local tasks", row => row.has_local_service ? row.local_tasks : ""],
  ["From", row => row.sources.map(each => html`<div key=${each.peering}>${each.peering}:${" "}
    <span class="why">${each.problem || count(each.links, "link")}</span></div>`)],
  ["Virtual IP", row => row.vip],
  ["Owner", row => row.owner],
];

const EXPORT_COLUMNS = [
  ["Export", row => html`<${Link} kind=${row.kind} name=${row.name} />`],
  ["Kind", row => row.kind],
  ["To", row => row.peers.map(peer => html`<div key=${peer.name}>${peer.name}
    ${peer.imports === false && html` <span class="why">does not import it</span>`}</div>`)],
];

const FILE_COLUMNS = [
  ["Name", row => html`<${Link} kind=${row.kind} name=${row.name} />`],
  ["Kind", row => row.kind],
  ["From", row => row.from],
  ["Version", row => row.version || "none yet"],
  ["State", row => html`<${State} of=${row.import.state} as=${FILE_CLASSES[row.import.state]} />
    ${row.import.state !== "current" && html` <span class="why">${row.import.message}</span>`}`],
];

const OFFER_COLUMNS = [
  ["Name", row => row.name],
  ["Kind", row => row.kind],
  ["Peering", row => row.peering],
  ["Ports", row => row.open_ports ? "all" : row.ports?.join(", ")],
  ["Ready tasks", row => row.ready],
];
