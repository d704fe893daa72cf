// The test of the WireGuard mesh. Every node sends probes, so it runs only on request.
import {html, useState} from "./preact.js";
import {read} from "./live.js";
import {count} from "./format.js";
import {Link} from "./links.js";
import {ErrorNotice, State} from "./parts.js";
import {Section, Table} from "./lists.js";
import {Notes} from "./resource-parts.js";

const PROBLEMS_SHOWN = 20;
const LINKS_SHOWN = 5;

export function MeshTest() {
  const [{data, error, isRunning}, set] = useState({});
  const run = async () => {
    if (isRunning) return;
    set({isRunning: true});
    set(await read("/mesh").then(mesh => ({data: mesh}), failure => ({error: failure})));
  };
  return html`<${Section} title="Mesh">
    <div class="actions">
      <button type="button" onClick=${run}>Test the mesh</button>
      <span role="status">${isRunning ? "The nodes are probing each other …" : data && summaryOf(data)}</span>
    </div>
    <${ErrorNotice} error=${error} />
    ${data && html`
      <${Notes} of=${data.problems.slice(0, PROBLEMS_SHOWN)} />
      <${Table} label="Slowest links" rows=${slowest(data.links)} columns=${COLUMNS}
        keyOf=${link => `${link.source} ${link.target}`} />`}
  <//>`;
}

function summaryOf({links, problems, sampled, mtu}) {
  const working = links.filter(link => link.reachable).length;
  const state = problems.length ? html`<${State} of=${count(problems.length, "problem")} as="bad" />`
    : html`<${State} of="healthy" />`;
  return html`${state} ${working} of ${count(links.length, sampled ? "sampled link" : "link")} work, MTU ${mtu}`;
}

const slowest = links =>
  links.filter(link => link.reachable).sort((one, other) => other.latency_ms - one.latency_ms).slice(0, LINKS_SHOWN);

const COLUMNS = [
  ["Slowest links", link =>
    html`<${Link} kind="node" name=${link.source} /> to <${Link} kind="node" name=${link.target} />`],
  ["Round trip", link => `${link.latency_ms.toFixed(1)} ms`],
  ["Path MTU", link => link.mtu],
  ["Endpoint", link => link.endpoint],
];
