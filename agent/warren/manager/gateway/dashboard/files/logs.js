// The logs view. It follows and searches the logs of a service or a stack, and keeps the last 5,000 lines.
import {Component, html, useEffect, useLayoutEffect, useRef, useState} from "./preact.js";
import {streamLines, useRead, useVisible} from "./live.js";
import {pathSegment, query, useQuery} from "./routing.js";
import {Time, count} from "./format.js";
import {Link, serviceUrl, urlOf} from "./links.js";
import {ErrorNotice, Title} from "./parts.js";
import {Search} from "./lists.js";

const MAX_LINES = 5000;
const BLOCK_LINES = 250;
const TAIL_LINES = 500;
const STACK_TAIL_LINES = 100;  // This applies to each task, and a stack has many.
const RENDER_INTERVAL = 150;  // The minimum time between renders in milliseconds, at any log rate.

export function Logs() {
  const [values, change] = useQuery();
  const {service, id, container} = values;
  const choose = name => change({service: name, task: "", id: "", container: ""}, false);
  return html`
    <${Title} of=${service ? `Logs of ${service}` : "Logs"} />
    <${ServicePicker} service=${service || ""} onChange=${choose} />
    ${service && (id || container) && html`<p class="facts">
      ${id && html`<span>Task <${Link} kind="task" name=${id} /></span>`}
      ${container && html`<span>Container ${container}</span>`}
      <a href=${`/logs${query({service})}`}>All logs of ${service}</a></p>`}
    ${service && html`<${LogViewer} key=${service} service=${service} id=${id} container=${container} />`}`;
}

function ServicePicker({service, onChange}) {
  const [text, set] = useState(service);
  const params = {short: true, stale: true, search: text === service ? "" : text, limit: 30};
  const {data, error} = useRead(`/services${query(params)}`, () => false);
  const names = data?.items.map(each => each.name) || [];
  const submit = event => {
    event.preventDefault();
    onChange(text.trim());
  };
  return html`<form class="filters" onSubmit=${submit}>
    <label class="search"><span>Service</span>
      <input list="services" value=${text} onInput=${event => set(event.target.value)}
        autocomplete="off" required=${true} /></label>
    <datalist id="services">${names.map(name => html`<option key=${name} value=${name}></option>`)}</datalist>
    <button>Show</button>
    ${service && html`<a href=${serviceUrl(service)}>View service</a>`}
    <${ErrorNotice} error=${error} />
  </form>`;
}

// Follows the logs of a stack, of a service, of one run of a job, or of the task `id`. `container` selects a sidecar.
// `searchKey` is the query parameter of the searched text, for a page that has another search.
export function LogViewer({stack, service, run, id, container, searchKey = "search"}) {
  const [values, change] = useQuery();
  const source = stack ? `/stack-logs/${pathSegment(stack)}` : `${id ? urlOf("task", id) : serviceUrl(service)}/logs`;
  const tail = stack ? STACK_TAIL_LINES : TAIL_LINES;
  const path = source + query({follow: true, notices: true, tail, run, container});
  const [blocks, setBlocks] = useState([]);
  const [ended, setEnded] = useState(null);
  const [following, setFollowing] = useState(true);
  const [attempt, setAttempt] = useState(0);
  const end = useRef();
  const visible = useVisible();
  useEffect(() => visible ? follow(path, setBlocks, setEnded) : undefined, [path, attempt, visible]);
  useLayoutEffect(() => {
    if (following && end.current) end.current.scrollTop = end.current.scrollHeight;
  });
  const searchText = (values[searchKey] || "").toLowerCase();
  const fits = line => (!values.task || line.task === values.task) &&
    (!searchText || line.line.toLowerCase().includes(searchText));
  const all = blocks.flat();
  const tasks = [...new Set(all.map(line => line.task).concat(values.task))].filter(Boolean).sort(byNumber);
  const mixed = hasMixedRevisions(all);
  const shown = all.reduce((sum, line) => sum + fits(line), 0);
  const isInterrupted = ended && (ended.error || !(run || id));  // The log of a run or a task ends with it.
  const scrolled = () => {
    const {scrollTop, scrollHeight, clientHeight} = end.current;
    const isAtEnd = scrollHeight - scrollTop - clientHeight < 30;
    if (isAtEnd !== following) setFollowing(isAtEnd);
  };
  return html`
    <div class="filters">
      <${Search} label="Text" value=${values[searchKey]} onChange=${text => change({[searchKey]: text})} />
      <label class="search"><span>Task</span>
        <select value=${values.task || ""} onChange=${event => change({task: event.target.value})}>
          <option value="">all</option>
          ${tasks.map(task => html`<option key=${task} value=${task}>${task}</option>`)}</select></label>
      <button type="button" aria-pressed=${following} onClick=${() => setFollowing(!following)}>Follow</button>
      <button type="button" onClick=${() => save(stack || service, all.filter(fits))}>Download</button>
      <span class="quiet" role="status">${count(shown, "line")}</span>
    </div>
    <div class="log" ref=${end} onScroll=${scrolled} tabindex="0" role="log" aria-live="off"
      aria-label=${`Log of ${stack || service}`}>
      ${blocks.map(block => html`<${Block} key=${block[0].number} block=${block}
        filter=${`${values.task} ${mixed} ${searchText}`} fits=${fits} mixed=${mixed} />`)}
      ${!all.length && html`<p class="quiet">${ended ? "No log output." : "No log output yet."}</p>`}
    </div>
    ${isInterrupted && html`<p class="note" role="alert">${ended.error?.message || "The log stream has ended"}.${" "}
      <button type="button" onClick=${() => setAttempt(attempt + 1)}>Reconnect</button></p>`}`;
}

// Returns whether the lines of one service come from several revisions.
function hasMixedRevisions(lines) {
  const revisions = new Map();
  return lines.some(({task, revision}) => {
    const [service] = task.split(".", 1);
    if (!revisions.has(service)) revisions.set(service, revision);
    return revisions.get(service) !== revision;
  });
}

const byNumber = (one, other) => one.localeCompare(other, "en", {numeric: true});

const noticeLine = line => ({at: new Date().toISOString(), task: "", stream: "notice", line});
const sourceOf = ({task, revision}, withRevision) => task && withRevision ? `${task} r${revision}` : task;

// Full blocks are not re-rendered, so a busy log costs no more than a quiet one.
class Block extends Component {
  shouldComponentUpdate(next) {
    return next.block !== this.props.block || next.filter !== this.props.filter;
  }

  render({block, fits, mixed}) {
    return html`<div class="block">${block.filter(fits).map(line => html`
      <p key=${line.number} class=${line.stream}><${Time} at=${line.at} />${" "}
        <b>${sourceOf(line, mixed)}</b> <span>${line.line}</span></p>`)}</div>`;
  }
}

function follow(path, setBlocks, setEnded) {
  const controller = new AbortController();
  let blocks = [], number = 0, timer = null;
  const flush = () => {
    timer = null;
    setBlocks(blocks);
  };
  const append = line => {
    const last = blocks.at(-1), entry = {...line, number: number += 1};
    if (last && last.length < BLOCK_LINES) blocks = [...blocks.slice(0, -1), [...last, entry]];
    else blocks = [...blocks, [entry]].slice(-MAX_LINES / BLOCK_LINES);
  };
  const run = async () => {
    setEnded(null);
    setBlocks([]);
    for await (const found of streamLines(path, controller.signal, {accept: "application/x-ndjson"})) {
      for (const line of found) {
        if (!line) continue;
        const record = JSON.parse(line);
        if (record.error) throw new Error(record.message);
        append(record.notice ? noticeLine(record.notice) : record);
      }
      timer ??= setTimeout(flush, RENDER_INTERVAL);
    }
  };
  run().then(() => controller.signal.aborted || setEnded({}), error => setEnded({error}));
  return () => {
    controller.abort();
    clearTimeout(timer);
  };
}

function save(service, found) {
  const text = found.map(line => `${line.at} ${sourceOf(line, true)} ${line.line}\n`);
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(text, {type: "text/plain"}));
  link.download = `${service}.log`;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 1000);
}
