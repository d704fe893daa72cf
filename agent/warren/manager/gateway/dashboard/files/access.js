// The credentials of users, and the join tokens. The API returns none of their secrets.
import {html} from "./preact.js";
import {STATUS_INTERVAL, useRead} from "./live.js";
import {query} from "./routing.js";
import {Time} from "./format.js";
import {State} from "./parts.js";
import {ListPage, Table} from "./lists.js";
import {ReadSection, changesOf, createWith, distance, isPast, useChoice} from "./resource-parts.js";

const CHOICES = [["certificates", "certificates", {kind: "certificate"}], ["tokens", "tokens", {kind: "token"}]];

export function Access() {
  const [filters, chosen] = useChoice(CHOICES);
  const joinTokens = useRead("/join-tokens?limit=1000", changesOf("nodes"), STATUS_INTERVAL);
  return html`
    <${ListPage} title="Access" path="/accesses" noun="credential" searchLabel="User" params=${chosen}
      filters=${filters}
      concerns=${changesOf("cluster")} interval=${STATUS_INTERVAL} columns=${COLUMNS} keyOf=${each => each.id}
      empty=${createWith("No credentials. To issue one, run", "warren access issue NAME")} />
    <p class="quiet">To end a credential and its browser sessions, run <code>warren access revoke ID</code>.</p>
    <${ReadSection} title="Join tokens" read=${joinTokens} show=${({items}) => html`<${Table} label="Join tokens"
      rows=${items} columns=${JOIN_TOKEN_COLUMNS} keyOf=${each => each.id}
        empty="None, so no new host can join." />`} />`;
}

function stateOf({revoked, expires_at: expiry}) {
  if (revoked) return html`<${State} of="revoked" />`;
  return isPast(expiry) ? html`<${State} of="expired" />` : html`<${State} of="valid" as="good" />`;
}

const COLUMNS = [
  ["User", each => html`<a href=${`/audit${query({by: each.name})}`} title="Changes by this user">${each.name}</a>`],
  ["Role", each => html`${each.role}
    ${each.stacks && html`<div class="quiet">limited to ${each.stacks.join(", ")}</div>`}
    ${each.controls && html`<div class="quiet">controls ${each.controls.join(", ")}</div>`}`],
  ["Kind", each => each.kind],
  ["State", stateOf],
  ["Expiry", each => html`${distance(each.expires_at)}
    ${each.not_after && html`<div class="quiet">final date ${distance(each.not_after)}</div>`}`],
  ["Issued", each => html`<${Time} at=${each.issued_at} />${each.issued_by && ` by ${each.issued_by}`}`],
  ["ID", each => html`<code>${each.id}</code>`],
];

const JOIN_TOKEN_COLUMNS = [
  ["ID", each => html`<code>${each.id}</code>`],
  ["Joins as", each => each.role],
  ["State", stateOf],
  ["Expiry", each => distance(each.expires_at)],
  ["Created", each => html`<${Time} at=${each.created_at} />`],
];
