// The list of admission policies, and the page of one policy with the objects that violate it.
import {html} from "./preact.js";
import {affects, useRead} from "./live.js";
import {pathSegment} from "./routing.js";
import {count} from "./format.js";
import {Link} from "./links.js";
import {State} from "./parts.js";
import {DetailPage, Facts, ListPage, Section, Table} from "./lists.js";
import {Manifest} from "./manifest.js";
import {Notes, ReadSection, Reasons, changesOf, createWith, ownerFacts} from "./resource-parts.js";

const BUILT_IN_KINDS = ["service", "route", "volume"];
const VIOLATIONS_SHOWN = 200;
// Finding violations evaluates the policy for every object, which is too costly to repeat after each change.
const VIOLATIONS_INTERVAL = 60_000;

export const AdmissionPolicies = () => html`<${ListPage} title="Admission policies" path="/admission-policies"
  noun="policy" plural="policies" searchLabel="Name or message" params=${{stale: true}}
  concerns=${changesOf("admission_policies")} columns=${COLUMNS}
  empty=${createWith("No admission policies. To set a rule that changes must pass, run",
    "warren admission-policy create")} />`;

const COLUMNS = [
  ["Policy", policy => html`<${Link} kind="admission_policy" name=${policy.name} />`],
  ["State", policy => html`${stateOf(policy)}<${Reasons} of=${[policy.webhook_problem]} />`],
  ["Applies to", policy => policy.kinds.join(", ")],
  ["Checks", policy => policy.webhook ? html`webhook ${webhookOf(policy.webhook)}`
    : policy.message || html`<code>${policy.require}</code>`],
];

function stateOf(policy) {
  if (policy.webhook_problem) return html`<${State} of="webhook fails" as="bad" />`;
  return policy.action === "deny" ? html`<${State} of="denies" as="good" />` : html`<${State} of="only warns" />`;
}

const webhookOf = ({url, service, port, path}) =>
  url ? html`<code>${url}</code>` : html`<${Link} kind="service" name=${service} />:${port}${path}`;

export function AdmissionPolicy({name}) {
  const path = `/admission-policies/${pathSegment(name)}`;
  const concerns = change => affects(change, "admission_policies", name);
  return html`<${DetailPage} title=${name} parent=${["/admission-policies", "Admission policies"]}
    path=${`${path}?stale=true`} concerns=${concerns} show=${policy => html`
      <p class="headline">${stateOf(policy)}</p>
      <${Notes} of=${[policy.webhook_problem]} />
      <${Facts} of=${factsOf(policy)} />
      ${policy.when && html`<${Section} title="Applies when"><pre>${policy.when}</pre><//>`}
      ${policy.require && html`<${Section} title="Requires"><pre>${policy.require}</pre><//>`}
      ${!policy.webhook && html`<${Violations} path=${path} concerns=${concerns} />`}
      <${Manifest} path=${path} kind="admission_policies" />`} />`;
}

const factsOf = ({webhook, ...policy}) => [
  ["Applies to", policy.kinds.join(", ")],
  ["Message", policy.message],
  ["Parameters", policy.params.join(", ")],
  ["Webhook", webhook && webhookOf(webhook)],
  ["If it fails", webhook && (webhook.failure_policy === "fail" ? "the change is rejected" : "the change is accepted")],
  ...ownerFacts(policy.owner, `admission-policy ${policy.name}`),
];

function Violations({path, concerns}) {
  const read = useRead(`${path}?stale=true&violations=true`, concerns, VIOLATIONS_INTERVAL);
  return html`<${ReadSection} title="Existing objects that violate it" read=${read} show=${({violations}) => html`
    <${Table} label="Violations" rows=${violations.slice(0, VIOLATIONS_SHOWN)} columns=${VIOLATION_COLUMNS}
      keyOf=${each => `${each.kind} ${each.name}`} empty="None." />
    ${violations.length > VIOLATIONS_SHOWN && html`<p class="quiet">These are the first ${VIOLATIONS_SHOWN} of${" "}
      ${count(violations.length, "violation")}.</p>`}`} />`;
}

const VIOLATION_COLUMNS = [
  ["Object", ({kind, name}) => BUILT_IN_KINDS.includes(kind) ? html`${kind} <${Link} kind=${kind} name=${name} />`
    : html`<${Link} kind="custom_resource" name=${`${kind}/${name}`} />`],
  ["Reason", each => each.reason],
];
