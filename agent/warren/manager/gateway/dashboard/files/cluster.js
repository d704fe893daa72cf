// The control plane: managers, storage engine, keys, networks, leases and settings.
import {html} from "./preact.js";
import {STATUS_INTERVAL, useRead} from "./live.js";
import {Time, count, size} from "./format.js";
import {Link, Links} from "./links.js";
import {Bar, ErrorNotice, State, Title} from "./parts.js";
import {Facts, Section, Table} from "./lists.js";
import {YamlSection} from "./manifest.js";
import {Backups} from "./backups.js";
import {MeshTest} from "./mesh.js";
import {Notes, ReadSection, Reasons, changesOf, distance, quiet, useStaleIfLeaderless} from "./resource-parts.js";

const CONCERNS = changesOf("cluster", "nodes");

export function Cluster() {
  // Only the leader knows the state of each manager's log.
  const path = useStaleIfLeaderless() ? "/cluster?stale=true" : "/cluster?members=true";
  const {data, error} = useRead(path, CONCERNS, STATUS_INTERVAL);
  const keys = useRead("/secret-keys?stale=true", changesOf("cluster", "secrets"), STATUS_INTERVAL);
  const leases = useRead("/leases", changesOf("leases"), STATUS_INTERVAL);
  return html`
    <${Title} of="Control plane" />
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`
      <${Notes} of=${[data.store.error, data.silence, ...data.store.warnings, ...data.network_warnings]} />
      <${Facts} of=${summaryOf(data)} />
      <${Section} title="Managers">
        <${Table} label="Managers" rows=${data.managers} keyOf=${each => each.id}
          columns=${data.store.etcd ? MANAGER_COLUMNS : [...MANAGER_COLUMNS, ...RAFT_COLUMNS]} /><//>
      ${data.store.etcd && html`<${Etcd} etcd=${data.store.etcd} />`}
      <${ReadSection} title="Leases" read=${leases} show=${({items}) => html`<${Table} label="Leases" rows=${items}
        columns=${LEASE_COLUMNS} keyOf=${each => each.name} empty="No playbook or controller holds a lease." />`} />
      <${Section} title="Notifications">
        <${Table} label="Notifications" rows=${data.receivers} columns=${RECEIVER_COLUMNS} keyOf=${each => each.secret}
          empty="Nobody is notified of problems. Add a channel with warren notification add." /><//>
      <${ReadSection} title="CA and keys" read=${keys}
        show=${found => html`<${Facts} of=${keyFacts(data, found)} />`} />
      <${Backups} of=${data.state_backups} runs=${data.state_backups?.runs || []} />
      <${Section} title="Networks"><${Facts} of=${data.networks.map(each => networkFact(data, each))} /><//>
      <${MeshTest} />
      <${YamlSection} title="Settings" of=${settingsOf(data)} />`}`;
}

const summaryOf = cluster => [
  ["Name", cluster.name],
  ["Leader", cluster.leader ? html`<${Link} kind="node" name=${cluster.leader} />`
    : html`<${State} of="none" as="bad" />`],
  ["Nodes", html`<a href="/nodes">${cluster.nodes_ready} of ${cluster.nodes} ready</a>`],
  ["Storage", cluster.store.engine === "raft" ? "Raft" : cluster.store.engine],
  ["Version", cluster.warren],
  ["Created", html`<${Time} at=${cluster.created_at} />`],
  ["ID", html`<code>${cluster.id}</code>`],
  ["Changes", html`<a href="/audit?object=cluster">Audit trail</a>`],
];

function managerState({log, leader, reachable}) {
  if (log?.locked) {
    return html`<${State} of="locked" as="bad" /><div class="why">run <code>warren cluster unlock</code></div>`;
  }
  if (leader) return html`<${State} of="leader" as="good" />`;
  if (!log) return html`<${State} of="unknown" />`;
  if (!reachable || !log.answered) return html`<${State} of="unreachable" as="bad" />`;
  return log.voter ? html`<${State} of="follower" as="good" />` : html`<${State} of="not voting" as="busy" />`;
}

const MANAGER_COLUMNS = [
  ["Manager", each => html`<${Link} kind="node" name=${each.name} />`],
  ["State", managerState],
  ["Address", each => each.address],
];

const RAFT_COLUMNS = [
  ["Behind by", ({log}) => log && count(log.lag, "entry", "entries")],
  ["Disk sync, p99", ({log}) => log?.answered && `${log.sync_p99_ms.toFixed(1)} ms`],
  ["Log size", ({log}) => log?.answered && size(log.journal_bytes + log.snapshot_bytes)],
];

const Etcd = ({etcd}) => html`<${Section} title="etcd">
  <${Facts} of=${[
    ["Size", etcd.quota_bytes ? share(etcd.size_bytes, etcd.quota_bytes, size) : size(etcd.size_bytes)],
    ["Prefix", html`<code>${etcd.prefix}</code>`],
    ["Alarms", etcd.alarms.join(", ")],
  ]} />
  <${Table} label="etcd endpoints" rows=${etcd.endpoints} columns=${ETCD_COLUMNS} keyOf=${each => each.endpoint} />
<//>`;

const ETCD_COLUMNS = [
  ["Endpoint", each => html`<code>${each.endpoint}</code>`],
  ["State", each => each.error ? html`<${State} of="failed" /><${Reasons} of=${[each.error]} />`
    : html`<${State} of=${each.leader ? "leader" : "follower"} as="good" />`],
  ["Version", each => each.version],
];

const LEASE_COLUMNS = [
  ["Lease", each => each.name],
  ["State", each => html`<${State} of=${each.expired ? "expired" : "held"} as=${each.expired ? "bad" : "busy"} />
    ${each.unfinished.length > 0 &&
      html`<div class="flow">unfinished: <${Links} kind="node" names=${each.unfinished} /></div>`}`],
  ["Holder", each => html`${each.holder}<${Reasons} of=${[each.reason, each.job]} />`],
  ["Taken", each => html`<${Time} at=${each.taken_at} />`],
  ["Expiry", each => distance(each.expires_at)],
];

const RECEIVER_COLUMNS = [
  ["Secret", each => html`<${Link} kind="secret" name=${each.secret} />`],
  ["Receives", each => [each.receives, each.stacks.join(", ")].filter(Boolean).join(" of ")],
  ["State", each => each.error ? html`<${State} of="failing" as="bad" /><${Reasons} of=${[each.error]} />`
    : html`<${State} of="no errors" as="good" />`],
  ["Open alerts", each => each.receives === "heartbeat" ? "" : String(each.open_alerts)],
];

function keyFacts({ca_rotation: rotation, ...cluster}, keys) {
  const awaited = [...rotation?.nodes_left || [], ...rotation?.users_left || [], ...cluster.ca_peerings_left];
  return [
    ["CA digest", html`<code>${cluster.ca_digest}</code>`],
    ["CA rotation", rotation && html`<${State} of=${`in the phase ${rotation.phase}`} as="busy" />${" since "}
      <${Time} at=${rotation.since} />`],
    ["Waits for", awaited.join(", ")],
    ["Secret key", keys.id ? html`created ${distance(keys.created_at)}, for ${count(keys.versions, "secret version")}`
      : quiet("none yet")],
    ["Key rotation", keys.left > 0 && html`<${State} of=${`${count(keys.left, "version")} left`} as="busy" />`],
    ["Autolock", cluster.autolock ? "on" : "off"],
  ];
}

const share = (used, all, format) => html`<span class="share"><${Bar} share=${100 * used / all} label="used" />
  ${format(used)} of ${format(all)}</span>`;

function networkFact(cluster, {network, used, capacity}) {
  const [label, unit, ranges] = {
    mesh: ["Mesh", "nodes", [cluster.mesh_network]],
    task: ["Tasks", "nodes", [cluster.task_network, ...cluster.extra_task_networks]],
    vip: ["Virtual IPs", "services", [cluster.vip_network]],
  }[network];
  return [label, html`<div>${ranges.join(", ")}</div>
    ${share(used, capacity, each => each.toLocaleString("en"))} ${unit}`];
}

// The response starts with the settings, and its status starts with the ID.
function settingsOf(cluster) {
  const entries = Object.entries(cluster);
  return Object.fromEntries(entries.slice(0, entries.findIndex(([key]) => key === "id")));
}
