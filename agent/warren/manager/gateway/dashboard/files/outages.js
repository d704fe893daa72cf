// The outage plan: what happens if a node, any one node, or the nodes with a label are lost.
import {html} from "./preact.js";
import {useRead} from "./live.js";
import {query, useQuery} from "./routing.js";
import {count} from "./format.js";
import {Link, Links} from "./links.js";
import {ErrorNotice, State, Title} from "./parts.js";
import {Facts, Search, Table} from "./lists.js";
import {changesOf} from "./resource-parts.js";

// The plan runs the scheduler for each outage, which is too costly to repeat after each change of a task.
const INTERVAL = 60_000;
const IMPACT_CLASSES = {down: "bad", degraded: "busy", interrupted: "still"};

const selection = ({node, label}) => label?.includes("=") ? {label} : label ? {each: label} : {nodes: node};

export function Outages() {
  const [values, change] = useQuery();
  const {data, error, again} = useRead(`/outage-plan${query(selection(values))}`, changesOf("cluster"), INTERVAL);
  const plan = error || again ? null : data;
  const harmless = plan?.outages.filter(each => !each.effects.length && plan.outages.length > 1) ?? [];
  return html`
    <${Title} of="Outage plan" />
    <p class="quiet">This page predicts what happens if nodes are lost. Enter the key of a node label to lose each of
      its values in turn, <code>KEY=VALUE</code> to lose one, or <code>node</code> for any one node.</p>
    <div class="filters">
      <${Search} label="Node label" value=${values.label} onChange=${text => change({label: text.trim(), node: ""})} />
      ${plan && html`<span role="status">${verdict(plan)}</span>`}
    </div>
    <${ErrorNotice} error=${error} data=${plan} />
    ${plan && html`
      ${plan.warnings.map(text => html`<p key=${text} class="quiet">Note: ${text}</p>`)}
      ${plan.outages.filter(each => !harmless.includes(each)).map(each =>
        html`<${Outage} key=${each.name} outage=${each} isOpen=${!each.survives || plan.outages.length === 1} />`)}
      ${harmless.length > 0 && html`<p class="quiet">No effect: ${harmless.map(each => each.name).join(", ")}</p>`}`}`;
}

function verdict({outages}) {
  const failed = outages.filter(each => !each.survives).length;
  return `The cluster survives ${outages.length - failed} of ${count(outages.length, "outage")}.`;
}

const impactOf = ({impact}) => html`<${State} of=${impact} as=${IMPACT_CLASSES[impact]} />`;

const COLUMNS = [
  ["Impact", impactOf],
  ["Object", each => html`${each.kind} <${Link} kind=${each.kind} name=${each.name} />`],
  ["Effect", each => each.message],
  ["Remedy", each => each.remedy],
];

function Outage({outage, isOpen}) {
  const {name, nodes, effects, intact, replaced_tasks: replaced} = outage;
  return html`<details class="check" open=${isOpen}>
    <summary>${effects.length > 0 && impactOf(effects[0])} Without ${name}${" "}
      <span class="quiet">${count(effects.length, "effect")}</span></summary>
    <${Facts} of=${[
      ["Lost nodes", html`<${Links} kind="node" names=${nodes} />`],
      ["Intact", intact.join(", ")],
      ["Replaced tasks", replaced],
    ]} />
    <${Table} label=${`Without ${name}`} rows=${effects} columns=${COLUMNS} empty="No effect."
      keyOf=${each => `${each.kind} ${each.name}`} />
  </details>`;
}
