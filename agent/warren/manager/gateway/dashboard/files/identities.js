// The identity CA, and the certificates that it has issued to tasks.
import {html} from "./preact.js";
import {STATUS_INTERVAL, useRead} from "./live.js";
import {Link, Links} from "./links.js";
import {State} from "./parts.js";
import {Facts, ListPage} from "./lists.js";
import {Notes, ReadSection, Reasons, changesOf, distance, useChoice} from "./resource-parts.js";

const STATE_CLASSES = {valid: "good", pending: "busy", overdue: "bad", expired: "bad"};
const CHOICES = ["pending", "overdue", "expired"].map(state => [state, state, {state}]);

export function Identities() {
  const [filters, chosen] = useChoice(CHOICES);
  const ca = useRead("/identity-ca", changesOf("cluster"), STATUS_INTERVAL);
  return html`
    <${ListPage} title="Identities" path="/identities" noun="identity" plural="identities"
      searchLabel="Task, service or node"
      params=${chosen} concerns=${changesOf("services")} interval=${STATUS_INTERVAL} filters=${filters}
        columns=${COLUMNS}
      keyOf=${each => each.task_id}
        empty="No task has an identity. The tasks of a service with identity or proxy get one.">
      <${Notes} of=${ca.data?.warnings || []} />
    <//>
    <${ReadSection} title="Identity CA" read=${ca} show=${found => html`<${Facts} of=${caFacts(found)} />`} />`;
}

const COLUMNS = [
  ["Task", each => html`<${Link} kind="task" name=${each.task_id}>${each.name}<//>`],
  ["State", each => html`<${State} of=${each.state} as=${STATE_CLASSES[each.state]} />
    <${Reasons} of=${[each.problem]} />`],
  ["Expiry", each => distance(each.expires_at)],
  ["Node", each => html`<${Link} kind="node" name=${each.node} />`],
  ["SPIFFE ID", each => html`<code>${each.spiffe_id}</code>`],
];

const caFacts = ({rotation, ...ca}) => [
  ["State", !ca.exists && "created when the first task needs it"],
  ["Trust domain", ca.trust_domain],
  ["Certificates", `valid for ${ca.lifetime}`],
  ["Expiry", distance(ca.expires_at)],
  ["Fingerprint", ca.fingerprint && html`<code>${ca.fingerprint}</code>`],
  ["Rotation", rotation && html`<${State} of=${`in the phase ${rotation.phase}`} as="busy" />`],
  ["Overlap ends", distance(rotation?.overlap_until)],
  ["Waits for", rotation?.nodes_left.length > 0 && html`<${Links} kind="node" names=${rotation.nodes_left} />`],
];
