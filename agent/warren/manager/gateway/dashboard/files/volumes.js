// The list of volumes, and the page of one volume.
import {html} from "./preact.js";
import {affects, useRead} from "./live.js";
import {pathSegment} from "./routing.js";
import {Time, size} from "./format.js";
import {Link, Links} from "./links.js";
import {Bar, State} from "./parts.js";
import {DetailPage, Facts, ListPage, Section} from "./lists.js";
import {Backups, lastTime} from "./backups.js";
import {Manifest} from "./manifest.js";
import {Notes, Reasons, changesOf, createWith, labelsFact, ownerFacts, quiet, usedBy} from "./resource-parts.js";

const CONCERNS = changesOf("volumes", "services", "nodes");
const MOVE_STEPS = {
  copying: "copying the data while its tasks run",
  waiting: "waiting to stop its tasks",
  stopping: "stopping its tasks",
  finishing: "copying the last changes and comparing checksums",
};

const isMoving = ({move}) => move !== null && Object.hasOwn(MOVE_STEPS, move.phase);

export function Volumes() {
  // Nodes walk the files of a volume to measure it, so sizes are read once, and the list does not wait for them.
  const measured = useRead("/volumes?usage=true&limit=1000", () => false);
  const sizes = new Map(measured.data?.items.map(volume => [volume.name, volume]));
  const columns = [
    ["Volume", volume => html`<${Link} kind="volume" name=${volume.name} />`],
    ["State", volume => html`${stateOf(volume)}<${Reasons} of=${problemsOf(volume)} />
      ${isMoving(volume) && html`<div><${Progress} move=${volume.move} /></div>`}`],
    ["Node", nodeOf],
    ["Size", volume => sizeOf(sizes.get(volume.name), measured)],
    ["Driver", volume => volume.driver],
    ["Backup", ({backups}) => backups ? lastTime(backups.backed_up_at) : quiet("none")],
    ["Used by", volume => usedBy(volume.services)],
  ];
  return html`<${ListPage} title="Volumes" path="/volumes" noun="volume" searchLabel="Name or node"
    params=${{stale: true}}
    concerns=${CONCERNS} columns=${columns}
      empty=${createWith("No volumes yet. To create one, run", "warren volume create NAME")} />`;
}

function stateOf(volume) {
  if (volume.removing) return html`<${State} of="removing" as="busy" />`;
  if (isMoving(volume)) return html`<${State} of=${`moving to ${volume.move.target}`} as="busy" />`;
  if (volume.trouble) return html`<${State} of="unavailable" as="bad" />`;
  return volume.tasks.length ? html`<${State} of="mounted" as="good" />` : html`<${State} of="not mounted" />`;
}

const problemsOf = ({trouble, move}) =>
  [trouble, move?.phase === "failed" && `The move to ${move.target} failed: ${move.message}`];

function nodeOf(volume) {
  if (volume.node) return html`<${Link} kind="node" name=${volume.node} />`;
  return quiet(volume.local ? "none yet" : "any");
}

function sizeOf(volume, {data, error}) {
  if (!data && !error) return quiet("measuring …");
  if (volume?.size == null) return html`<span class="quiet" title=${error?.message}>unknown</span>`;
  if (!volume.capacity) return size(volume.size);
  return html`<span class="share"><${Bar} share=${100 * volume.size / volume.capacity} label="used" />
    ${size(volume.size)} of ${size(volume.capacity)}</span>`;
}

const Progress = ({move}) => move.total_bytes > 0 && html`<span class="share">
  <${Bar} share=${100 * move.copied_bytes / move.total_bytes} label="copied" />
  ${size(move.copied_bytes)} of ${size(move.total_bytes)}</span>`;

export function Volume({name}) {
  const path = `/volumes/${pathSegment(name)}`;
  return html`<${DetailPage} title=${name} parent=${["/volumes", "Volumes"]} path=${`${path}?stale=true`}
    concerns=${change => affects(change, "volumes", name) || changesOf("services", "nodes")(change)}
      show=${volume => html`
      <p class="headline">${stateOf(volume)}</p>
      <${Notes} of=${problemsOf(volume)} />
      <${VolumeFacts} key=${`${volume.id} ${volume.node}`} volume=${volume} path=${path} />
      ${volume.move && html`<${Section} title=${isMoving(volume) ? "Move" : "Last move"}>
        <${Facts} of=${moveFacts(volume.move)} /><//>`}
      <${Backups} of=${volume.backups} runs=${volume.backup_runs} name=${name} />
      <${Manifest} path=${path} kind="volumes" />`} />`;
}

function VolumeFacts({volume, path}) {
  const measured = useRead(`${path}?usage=true`, () => false);
  return html`<${Facts} of=${[
    ["Node", nodeOf(volume)],
    ["Size", sizeOf(measured.data, measured)],
    ["Used by", usedBy(volume.services)],
    ["Mounted by", volume.tasks.join(", ")],
    ["Driver", `${volume.driver}${volume.shared ? ", shared" : ""}`],
    ["Path", measured.data?.path && html`<code>${measured.data.path}</code>`],
    ["Other copies", volume.leftover_nodes.length > 0 && html`<${Links} kind="node" names=${volume.leftover_nodes} />`],
    ["Created", html`<${Time} at=${volume.created_at} />`],
    labelsFact(volume),
    ...ownerFacts(volume.owner, `volume ${volume.name}`),
  ]} />`;
}

const moveFacts = move => [
  ["Nodes", html`<${Link} kind="node" name=${move.source} /> to <${Link} kind="node" name=${move.target} />`],
  ["Step", MOVE_STEPS[move.phase] || move.phase],
  ["Waits for", move.phase === "waiting" && move.message],
  ["Copied", move.total_bytes > 0 && html`<${Progress} move=${move} />`],
  ["Started", html`<${Time} at=${move.started_at} />`],
  ["Tasks stopped", move.stopped_at && html`<${Time} at=${move.stopped_at} />`],
  ["Ended", move.ended_at && html`<${Time} at=${move.ended_at} />`],
  ["Checksum", move.checksum && html`<code>${move.checksum.slice(0, 12)}</code>`],
];
