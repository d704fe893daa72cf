// Shared components. Preact renders all user-supplied content as text, never as HTML.
import {createContext, html, useEffect, useRef, useState} from "./preact.js";
import {Time, humanize} from "./format.js";
import {serviceUrl} from "./links.js";

export const SessionContext = createContext({name: "", roles: []});

// A status has a label, a color and a shape.
const STATUS_CLASSES = {
  good: ["running", "ready", "complete", "healthy", "converged"],
  bad: ["failed", "restarting", "lost", "down", "silent", "rolled_back", "rolling_back", "unhealthy"],
  busy: ["pending", "assigned", "preparing", "starting", "waiting", "paused", "drain", "pause"],
};

export const failureMessage = run => run?.state === "failed" ? `run ${run.number} failed: ${run.reason}` : "";

export const statusClass = state =>
  Object.keys(STATUS_CLASSES).find(each => STATUS_CLASSES[each].includes(state)) || "still";

export function State({of, as}) {
  return html`<span class=${`state ${as || statusClass(of)}`}>${humanize(of)}</span>`;
}

const DIGEST = /(@sha256:[0-9a-f]{64})\b/;
export const shortDigest = digest => digest.replace("sha256:", "").slice(0, 12);

// Shows a text in which the digests of images are abbreviated.
export const WithDigests = ({text}) =>
  (text || "").split(DIGEST).map((part, at) => at % 2 ? html`<${Digest} key=${at} of=${part.slice(1)} />` : part);

// The full digest is ordinary text, so that it can be selected together with the image's name.
function Digest({of}) {
  const [isFull, setFull] = useState(false), text = useRef();
  useEffect(() => text.current?.focus(), [isFull]);
  if (isFull) return html`<span ref=${text} tabindex="-1" class="full-digest">@${of}</span>`;
  return html`<button type="button" class="plain digest" title=${`Show the full digest, ${of}`}
    onClick=${() => setFull(true)}>@${shortDigest(of)}</button>`;
}

export const Why = ({text}) => html`<span class="why"><${WithDigests} text=${text} /></span>`;
export const ImageName = ({of}) => html`<code><${WithDigests} text=${of} /></code>`;

export function Bar({share, label}) {
  const width = Math.max(0, Math.min(100, share));
  return html`<svg class="bar" viewBox="0 0 100 6" preserveAspectRatio="none" role="img" aria-label=${label}>
    <rect class="bar-all" width="100" height="6"></rect>
    <rect class="bar-part" width=${width} height="6"></rect>
  </svg>`;
}

export function Title({children, of}) {
  const ref = useRef();
  useEffect(() => {
    document.title = of === "Overview" ? "Warren" : `${of} · Warren`;
  }, [of]);
  return html`<h1 ref=${ref} tabindex="-1">${children || of}</h1>`;
}

const ERROR_PREFIXES = {403: "Not allowed", 404: "Not found"};

export function ErrorNotice({error, data}) {
  if (!error) return null;
  const prefix = data ? "This data may be stale" : ERROR_PREFIXES[error.status] || "Failed to load data";
  return html`<p class="note bad" role="alert">${prefix}: ${error.message}.</p>`;
}

export function Events({items, withService = true}) {
  if (!items.length) return html`<p class="quiet">No events since this manager started.</p>`;
  return html`<ol class="events">${items.map(event => html`
    <li key=${`${event.index} ${event.at} ${event.message}`} class=${eventClass(event)}>
      <${Time} at=${event.at} />
      <span class="said"><${WithDigests} text=${event.message} /></span>
      ${withService && event.service && html`<a href=${serviceUrl(event.service)}>${event.service}</a>`}
    </li>`)}</ol>`;
}

const BAD_KINDS = /fail(ed|ing)|unhealthy|restarting|lost|down|silent|full|problem|expires|pending|disconnected|unavailable/;
const isFailedRun = event => event.kind === "run_ended" && /^\S+ run \d+ failed/.test(event.message);
const eventClass = event => BAD_KINDS.test(event.kind) || isFailedRun(event) ? "bad" : "";

export function Labels({of}) {
  const entries = Object.entries(of || {});
  if (!entries.length) return null;
  return html`<ul class="labels">${entries.map(([key, value]) => html`<li key=${key}>${key}=${value}</li>`)}</ul>`;
}
