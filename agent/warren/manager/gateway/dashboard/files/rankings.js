// The list of rankings, and the page of one ranking with the scores of its nodes.
import {html} from "./preact.js";
import {STATUS_INTERVAL, affects} from "./live.js";
import {pathSegment} from "./routing.js";
import {Time} from "./format.js";
import {Link} from "./links.js";
import {State} from "./parts.js";
import {DetailPage, Facts, ListPage, Section, Table} from "./lists.js";
import {Notes, Reasons, changesOf, createWith, distance, usedBy} from "./resource-parts.js";

// A write that only extends a ranking causes no change event, so the pages also poll.
export const Rankings = () => html`<${ListPage} title="Rankings" path="/rankings" noun="ranking" searchLabel="Name"
  params=${{stale: true}} concerns=${changesOf("rankings")} interval=${STATUS_INTERVAL} columns=${COLUMNS}
  empty=${createWith("No rankings. To steer the placement of new tasks, run", "warren ranking set")} />`;

const stateOf = ranking =>
  html`<${State} of=${ranking.expired ? "expired" : "valid"} as=${ranking.expired ? "bad" : "good"} />`;
const lastWriteOf = ranking => html`<${Time} at=${ranking.written_at} /> by ${ranking.written_by}`;

const COLUMNS = [
  ["Ranking", ranking => html`<${Link} kind="ranking" name=${ranking.name} />`],
  ["State", ranking => html`${stateOf(ranking)}<${Reasons} of=${ranking.warnings} />`],
  ["Expiry", ranking => distance(ranking.expires_at)],
  ["Written", lastWriteOf],
  ["Used by", ranking => usedBy(ranking.services)],
];

export const Ranking = ({name}) => html`<${DetailPage} title=${name} parent=${["/rankings", "Rankings"]}
  path=${`/rankings/${pathSegment(name)}?stale=true`} concerns=${change => affects(change, "rankings", name)}
  interval=${STATUS_INTERVAL} show=${ranking => html`
    <p class="headline">${stateOf(ranking)}</p>
    <${Notes} of=${ranking.warnings} as="" />
    <${Facts} of=${[
      ["Written", lastWriteOf(ranking)],
      ["Expiry", distance(ranking.expires_at)],
      ["Valid for", ranking.valid],
      ["Used by", usedBy(ranking.services)],
    ]} />
    <${Section} title="Nodes, best first">
      <${Table} label="Nodes" rows=${nodesOf(ranking)} columns=${NODE_COLUMNS} keyOf=${([node]) => node}
        empty="It names no nodes." />
    <//>`} />`;

const nodesOf = ({scores, exclude}) => [
  ...Object.entries(scores).filter(([node]) => !Object.hasOwn(exclude, node)).sort(([, one], [, other]) => other - one),
  ...Object.entries(exclude).map(([node, reason]) =>
    [node, html`<${State} of="excluded" /><${Reasons} of=${[reason]} />`]),
];

const NODE_COLUMNS = [
  ["Node", ([node]) => html`<${Link} kind="node" name=${node} />`],
  ["Score", ([, score]) => score],
];
