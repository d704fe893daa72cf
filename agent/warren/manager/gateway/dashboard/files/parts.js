// Shared components. Preact renders all user-supplied content as text, never as HTML.
import {createContext, html, useContext, useEffect, useRef, useState} from "./preact.js";
import {write} from "./live.js";

// ---- routing

export const LocationContext = createContext(null);

export function navigate(to, {replace = false} = {}) {
  history[replace ? "replaceState" : "pushState"](null, "", to);
  dispatchEvent(new PopStateEvent("popstate"));
}

export const pathSegment = encodeURIComponent;
export const serviceUrl = name => `/services/${pathSegment(name)}`;

export function query(values) {
  const entries = Object.entries(values).filter(([, value]) => value !== "" && value != null);
  const text = new URLSearchParams(entries).toString();
  return text ? `?${text}` : "";
}

// Returns the query parameters and a function that updates them.
export function useQuery() {
  const {path, search} = useContext(LocationContext);
  const values = Object.fromEntries(new URLSearchParams(search));
  const change = (updates, replace = true) =>
    navigate(path + query({...values, page: "", ...updates}), {replace});
  return [values, change];
}

// ---- formatting

export const count = (number, one, many = `${one}s`) =>
  `${number.toLocaleString("en")} ${number === 1 ? one : many}`;

const humanize = text => text.replaceAll("_", " ");

const UNITS = {KiB: 1024, MiB: 1024 ** 2, GiB: 1024 ** 3, TiB: 1024 ** 4};

export function parseBytes(text) {
  const [, number, unit] = String(text || 0).match(/^([\d.]+)(\w*)$/) || [0, 0];
  return Number(number) * (UNITS[unit] || 1);
}

export function size(bytes) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let at = 0;
  for (; bytes >= 1024 && at < 4; at += 1) bytes /= 1024;
  return `${Number(bytes.toFixed(bytes < 10 ? 1 : 0))} ${units[at]}`;
}

export function Time({at}) {
  if (!at) return null;
  const moment = new Date(at), today = new Date();
  const clock = moment.toLocaleTimeString("en-GB");
  const isToday = moment.toDateString() === today.toDateString();
  const day = isToday ? "" : `${moment.toLocaleDateString("en-GB", {day: "numeric", month: "short"})} `;
  return html`<time datetime=${moment.toISOString()} title=${moment.toString()}>${day}${clock}</time>`;
}

// ---- status indicators: a label, a color and a shape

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

export function Bar({share, label}) {
  const width = Math.max(0, Math.min(100, share));
  return html`<svg class="bar" viewBox="0 0 100 6" preserveAspectRatio="none" role="img" aria-label=${label}>
    <rect class="bar-all" width="100" height="6"></rect>
    <rect class="bar-part" width=${width} height="6"></rect>
  </svg>`;
}

// ---- pages and lists

export function Title({children, of}) {
  const ref = useRef();
  useEffect(() => {
    document.title = of === "Overview" ? "Warren" : `${of} · Warren`;
  }, [of]);
  return html`<h1 ref=${ref} tabindex="-1">${children || of}</h1>`;
}

export function ErrorNotice({error, data}) {
  if (!error) return null;
  const prefix = data ? "This data may be stale" : "Failed to load data";
  return html`<p class="note bad" role="alert">${prefix}: ${error.message}.</p>`;
}

export function Search({label, value, onChange}) {
  const timer = useRef();
  const [text, set] = useState(value || "");
  const change = event => {
    const input = event.target.value;
    set(input);
    clearTimeout(timer.current);
    timer.current = setTimeout(() => onChange(input), 250);
  };
  useEffect(() => () => clearTimeout(timer.current), []);
  return html`<label class="search">
    <span>${label}</span>
    <input type="search" value=${text} onInput=${change} autocomplete="off" spellcheck=${false} data-search="" />
  </label>`;
}

export function RadioGroup({name, value, choices, onChange}) {
  return html`<fieldset class="choice"><legend>${name}</legend>${choices.map(([key, text]) => html`
    <label key=${key}>
      <input type="radio" name=${name} checked=${key === (value || "")} onChange=${() => onChange(key)} />
      <span>${text}</span>
    </label>`)}</fieldset>`;
}

export const PAGE_SIZE = 50;
export const pageParams = values => ({limit: PAGE_SIZE, offset: PAGE_SIZE * ((Number(values.page) || 1) - 1)});

export function Pagination({total, size: each = PAGE_SIZE}) {
  const {path} = useContext(LocationContext);
  const [values] = useQuery();
  const page = Number(values.page) || 1, last = Math.ceil(total / each);
  if (last <= 1) return null;
  const to = number => path + query({...values, page: number > 1 ? number : ""});
  return html`<nav class="pages" aria-label="Pages">
    ${page > 1 ? html`<a href=${to(page - 1)} rel="prev">Previous</a>` : html`<span>Previous</span>`}
    <span>Page ${page} of ${last}</span>
    ${page < last ? html`<a href=${to(page + 1)} rel="next">Next</a>` : html`<span>Next</span>`}
  </nav>`;
}

// Each column is a pair of its heading and a function that renders a row's cell.
export function Table({columns, rows, keyOf, empty, label}) {
  if (!rows.length) return html`<p class="quiet">${empty}</p>`;
  return html`<table aria-label=${label}>
    <thead><tr>${columns.map(([name]) => html`<th scope="col" key=${name}>${name}</th>`)}</tr></thead>
    <tbody>${rows.map(row => html`<tr key=${keyOf(row)}>${columns.map(([name, show]) => html`
      <td key=${name} data-name=${name}><div>${show(row)}</div></td>`)}</tr>`)}</tbody>
  </table>`;
}

export function Events({items, withService = true}) {
  if (!items.length) return html`<p class="quiet">No events since this manager started.</p>`;
  return html`<ol class="events">${items.map(event => html`
    <li key=${`${event.index} ${event.at} ${event.message}`} class=${eventClass(event.kind)}>
      <${Time} at=${event.at} />
      <span class="said">${event.message}</span>
      ${withService && event.service && html`<a href=${serviceUrl(event.service)}>${event.service}</a>`}
    </li>`)}</ol>`;
}

const eventClass = kind =>
  /failed|unhealthy|restarting|lost|down|silent|full|problem|expires|pending/.test(kind) ? "bad" : "";

// ---- actions

export const SessionContext = createContext({name: "", roles: []});
// A deployer can change workloads, but not nodes.
const canWrite = (who, nodes) => who.roles.some(role => role === "operator" || role === "manager" || (role === "deployer" && !nodes));

export function ReadOnlyNotice({nodes = false}) {
  const who = useContext(SessionContext);
  if (canWrite(who, nodes)) return null;
  return html`<p class="quiet">Read-only access: ${who.name} has the role ${who.roles.join(", ")}.</p>`;
}

// Renders buttons that ask for confirmation. Each action has a label, a description and a request.
// `quiet` omits the read-only notice, for pages that already show it. `nodes` marks actions on nodes.
export function Actions({actions, quiet = false, nodes = false}) {
  const who = useContext(SessionContext);
  const [pending, setPending] = useState(null);
  const [status, setStatus] = useState(null);
  if (!canWrite(who, nodes)) return quiet ? null : html`<${ReadOnlyNotice} nodes=${nodes} />`;
  const execute = async action => {
    setPending(null);
    setStatus({text: `${action.text} …`});
    try {
      await write("POST", action.path, action.body);
      setStatus({text: action.done});
    } catch (error) {
      setStatus({text: `Failed: ${error.message}.`, bad: true});
    }
  };
  return html`<div class="actions">
    ${actions.map(action => html`<button key=${action.text} type="button" class=${action.variant || ""}
      onClick=${() => setPending(action)}>${action.text}</button>`)}
    <span role="status" class=${status?.bad ? "bad" : ""}>${status?.text}</span>
    ${pending && html`<${ConfirmDialog} action=${pending} onYes=${() => execute(pending)} onNo=${() => setPending(null)} />`}
  </div>`;
}

function ConfirmDialog({action, onYes, onNo}) {
  const ref = useRef();
  useEffect(() => ref.current.showModal(), []);
  return html`<dialog ref=${ref} aria-labelledby="question" onClose=${onNo}>
    <h2 id="question">${action.text}?</h2>
    <p>${action.description}</p>
    <div class="actions">
      <button type="button" class=${action.variant || ""} onClick=${onYes}>${action.text}</button>
      <button type="button" onClick=${() => ref.current.close()}>Cancel</button>
    </div>
  </dialog>`;
}
