// The TLS certificates of routes.
import {html} from "./preact.js";
import {STATUS_INTERVAL} from "./live.js";
import {Link, Links} from "./links.js";
import {State} from "./parts.js";
import {Facts, ListPage} from "./lists.js";
import {Reasons, changesOf, distance, isPast, quiet, useChoice} from "./resource-parts.js";

const NAMES_SHOWN = 3;
const CHOICES = [["expiring", "expiring", {expiring: true}], ["failed", "order failed", {state: "failed"}]];

export function Certificates() {
  const [filters, chosen] = useChoice(CHOICES);
  return html`<${ListPage} title="Certificates" path="/certificates" noun="certificate" searchLabel="Host or secret"
    params=${{stale: true, ...chosen}} concerns=${changesOf("routes", "secrets")} interval=${STATUS_INTERVAL}
    filters=${filters} columns=${COLUMNS} keyOf=${each => each.secret}
    empty="No certificates. Each route with TLS gets one." />`;
}

const COLUMNS = [
  ["Hosts", each => html`${summarize(each.hosts)}
    <div>${each.expires_at ? html`<${Link} kind="secret" name=${each.secret} />` : quiet(each.secret)}</div>`],
  ["State", each => html`${certificateState(each)}<${Reasons} of=${[each.reason]} />`],
  ["Expiry", each => distance(each.expires_at)],
  ["Renewal", renewalOf],
  ["Issuer", each => each.issuer],
  ["Routes", each => each.routes.length ? html`<${Links} kind="route" names=${each.routes.slice(0, NAMES_SHOWN)} />
    ${moreThanShown(each.routes)}` : quiet("unused")],
];

const moreThanShown = names => names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : "";
const summarize = names => names.slice(0, NAMES_SHOWN).join(", ") + moreThanShown(names);

export function certificateState({state, expires_at: expiry, expiring, reason}) {
  const shown = (label, as) => html`<${State} of=${label} as=${as} />`;
  if (expiry && isPast(expiry)) return shown("expired", "bad");
  if (state === "failed") return shown(expiry ? "renewal failed" : "order failed", "bad");
  if (!expiry) return reason ? shown("missing", "bad") : shown("pending", "busy");
  if (expiring) return shown("expires soon", "bad");
  if (reason) return shown("problem", "busy");
  return state === "wanted" || state === "ordered" ? shown("renewing", "busy") : shown("valid", "good");
}

function renewalOf(certificate) {
  if (certificate.from) return html`by the peer <${Link} kind="peering" name=${certificate.from} />`;
  if (certificate.state === "own") return "manual";
  const isPlanned = certificate.renews_at && !isPast(certificate.renews_at);
  return html`ACME${certificate.challenge === "dns-01" && " (DNS-01)"}${isPlanned && html`, ${distance(certificate.renews_at)}`}`;
}

export const CertificateFacts = ({of: certificate}) => html`<${Facts} of=${[
  ["State", certificateState(certificate)],
  ["Expiry", certificate.expires_at &&
    html`${distance(certificate.expires_at)}, on ${certificate.expires_at.slice(0, 10)}`],
  ["Renewal", renewalOf(certificate)],
  ["Issuer", certificate.issuer],
  ["Hosts", certificate.hosts.join(", ")],
  ["Secret", certificate.expires_at && html`<${Link} kind="secret" name=${certificate.secret} />`],
]} />`;
