// Parts that the pages of routes, volumes, secrets and the other resources share.
import {html} from "./preact.js";
import {STATUS_INTERVAL, affects, useRead} from "./live.js";
import {query, useQuery} from "./routing.js";
import {relativeTime} from "./format.js";
import {Links} from "./links.js";
import {ErrorNotice, Labels} from "./parts.js";
import {RadioGroup, Section} from "./lists.js";

// Returns the `concerns` of a read that depends on these kinds of objects.
export const changesOf = (...kinds) => change => kinds.some(kind => affects(change, kind));

// Returns the value of `stale` for a read that only the leader answers completely: true while there is no leader.
export function useStaleIfLeaderless() {
  const {data} = useRead("/cluster?stale=true", changesOf("cluster", "nodes"), STATUS_INTERVAL);
  return data && (!data.leader || data.store.error) ? true : "";
}

// Returns a control that chooses among `[key, label, query parameters]`, and the parameters of the current choice.
export function useChoice(choices) {
  const [values, change] = useQuery();
  const control = html`<${RadioGroup} name="Show" value=${values.show} choices=${[["", "all"], ...choices]}
    onChange=${show => change({show})} />`;
  return [control, choices.find(([key]) => key === values.show)?.[2]];
}

// Shows the result of `useRead` with `show(data)`. If the read failed, the rest of the page is unaffected.
export const ReadSection = ({title, read: {data, error}, show}) => html`<${Section} title=${title}>
  <${ErrorNotice} error=${error} data=${data} />
  ${data && show(data)}
<//>`;

export const Notes = ({of, as = "bad"}) =>
  of.filter(Boolean).map(line => html`<p key=${line} class=${`note ${as}`}>${line}</p>`);

export const Reasons = ({of}) => of.filter(Boolean).map(line => html`<div key=${line} class="why">${line}</div>`);

export const quiet = text => html`<span class="quiet">${text}</span>`;

// Returns the text of an empty list, with the command that creates its first item.
export const createWith = (text, command) => html`${text} <code>${command}</code>.`;

// Returns a time that can be months away, as its distance from now. It returns null for no time, so `Facts` omits it.
export const distance = at =>
  at ? html`<time datetime=${at} title=${new Date(at).toString()}>${relativeTime(at)}</time>` : null;

export const isPast = at => new Date(at) <= Date.now();

export const usedBy = services =>
  services.length ? html`<${Links} kind="service" names=${services} />` : quiet("unused");

export const labelsFact = ({labels}) => ["Labels", Object.keys(labels).length > 0 && html`<${Labels} of=${labels} />`];

// Returns the facts that say who declares an object and who changed it. `audited` is its name in the audit trail.
export const ownerFacts = (owner, audited) => [
  ["Owner", owner || quiet("none")],
  ["Changes", html`<a href=${`/audit${query({object: audited})}`}>Audit trail</a>`],
];
