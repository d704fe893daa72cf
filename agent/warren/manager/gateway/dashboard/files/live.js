// The REST client, and the single event stream that signals when to refetch.
import {useEffect, useState} from "./preact.js";

const API = "/api/v1";
const STREAM_IDLE_TIMEOUT = 40_000;  // The manager sends a keepalive every 15 seconds.
const REQUEST_TIMEOUT = 15_000;
const WRITE_TIMEOUT = 35_000;        // The manager gives up after 30 seconds.
const TURN_TIMEOUT = 1000;           // A slow refetch delays the next one by at most this time.
const MIN_REFETCH_DELAY = 400;
const BUSY_REFETCH_DELAY = 2000;     // The delay grows to this while changes keep coming.
const REFETCH_DELAY_FACTOR = 10;     // The delay is at least this multiple of the last response time.
// The status of the storage engine is polled, because it changes without a change of the cluster state.
export const STATUS_INTERVAL = 10_000;
const HIDDEN_TAB_TIMEOUT = 30_000;   // A hidden tab closes its streams after this time.

export class ApiError extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

const listeners = {change: new Set(), event: new Set(), connection: new Set(), out: new Set(), pause: new Set()};

function on(kind, listener) {
  listeners[kind].add(listener);
  return () => listeners[kind].delete(listener);
}

function emit(kind, payload) {
  for (const listener of [...listeners[kind]]) listener(payload);
}

export const onSignedOut = listener => on("out", listener);

async function request(verb, path, options) {
  let response;
  try {
    response = await fetch(API + path, {method: verb, ...options});
  } catch (error) {
    throw new ApiError(0, error.name === "TimeoutError"
      ? "the request to this manager timed out" : "this manager is unreachable");
  }
  if (response.ok) return response;
  const errorBody = await response.json().catch(() => ({}));
  if (response.status === 401) emit("out", errorBody.message);
  throw new ApiError(response.status, errorBody.message || `the request failed with status ${response.status}`);
}

export async function read(path) {
  const response = await request("GET", path, {signal: AbortSignal.timeout(REQUEST_TIMEOUT)});
  return response.json();
}

// Each write has an idempotency key, so a request that is sent twice is applied once.
export async function write(verb, path, body, {key = crypto.randomUUID(), origin = "dashboard"} = {}) {
  const headers = {"content-type": "application/json", "idempotency-key": key, "warren-origin": origin};
  const signal = AbortSignal.timeout(WRITE_TIMEOUT);
  const response = await request(verb, path, {headers, signal, body: JSON.stringify(body ?? {})});
  return response.status === 204 ? null : response.json();
}

// Yields batches of lines from a streaming response until it ends or `signal` aborts it.
// Throws an ApiError if the stream is idle for too long. With a `body`, the request is a POST.
export async function* streamLines(path, signal, headers = {}, body = undefined) {
  const controller = new AbortController();
  const stop = () => controller.abort();
  let timer = setTimeout(stop, STREAM_IDLE_TIMEOUT);
  signal.addEventListener("abort", stop);
  try {
    const options = {signal: controller.signal, headers, body: JSON.stringify(body)};
    const response = await request(body ? "POST" : "GET", path, options);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    for (;;) {
      const {value, done} = await reader.read();
      if (done) return;
      clearTimeout(timer);
      timer = setTimeout(stop, STREAM_IDLE_TIMEOUT);
      const found = (rest + value).split("\n");
      rest = found.pop();
      yield found;
    }
  } catch (error) {
    if (signal.aborted) return;
    throw error instanceof ApiError ? error : new ApiError(0, "the connection was lost");
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", stop);
    stop();
  }
}

// ---- event stream

export const EVERYTHING = {};
let connection = {live: false, since: new Date(), first: true};
let index = null;

function setConnected(live) {
  if (connection.live === live) return;
  connection = {live, since: new Date(), first: false};
  emit("connection", connection);
}

function handleMessage(kind, data) {
  if (data.index) index = data.index;
  if (kind === "event") emit("event", data);
  if (kind === "change") emit("change", data);
  if (kind === "reset") emit("change", EVERYTHING);
}

async function follow(signal) {
  let backoff = 500;
  while (!signal.aborted) {
    try {
      let kind = "";
      const from = index === null ? "" : `?after=${index}`;
      for await (const found of streamLines(`/events${from}`, signal)) {
        if (!connection.live) {
          setConnected(true);
          emit("change", EVERYTHING);
        }
        backoff = 500;
        for (const line of found) {
          if (line.startsWith("event: ")) kind = line.slice(7);
          if (line.startsWith("data: ")) handleMessage(kind, JSON.parse(line.slice(6)));
        }
      }
    } catch (error) {
      if (error.status === 401) return;
      if (!(error instanceof ApiError)) console.error(error);
    }
    if (signal.aborted) return;
    setConnected(false);
    await new Promise(done => setTimeout(done, backoff));
    backoff = Math.min(backoff * 2, 10_000);
  }
}

// Returns whether this tab is visible. Browsers allow six connections per manager across all tabs.
export function useVisible() {
  const [visible, set] = useState(true);
  useEffect(() => {
    let timer;
    const onVisibilityChange = () => {
      clearTimeout(timer);
      if (document.hidden) timer = setTimeout(() => set(false), HIDDEN_TAB_TIMEOUT);
      else set(true);
    };
    document.addEventListener("visibilitychange", onVisibilityChange);
    return () => {
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", onVisibilityChange);
    };
  }, []);
  return visible;
}

// Closes the event stream, for a page that needs its connection. Returns the function that resumes it.
export function pauseStream() {
  emit("pause", true);
  return () => emit("pause", false);
}

// Follows the event stream, and returns whether a page has paused it.
export function useStream() {
  const visible = useVisible();
  const [isPaused, setPaused] = useState(false);
  useEffect(() => on("pause", setPaused), []);
  useEffect(() => {
    if (!visible || isPaused) return undefined;
    const stream = new AbortController();
    follow(stream.signal);
    return () => stream.abort();
  }, [visible, isPaused]);
  return isPaused;
}

export function useConnection() {
  const [found, set] = useState(connection);
  useEffect(() => on("connection", set), []);
  return found;
}

// Returns whether a change affects this kind of object or, given `name`, that specific object.
export function affects(change, kind, name) {
  if (change === EVERYTHING) return true;
  const named = change[kind];
  return named === true || (Array.isArray(named) && (!name || named.includes(name)));
}

let lastTurn = Promise.resolve();

// Runs a tab's refetches one after another, so that they share a connection. Each costs the manager memory.
function inTurn(refetch) {
  lastTurn = lastTurn.then(() => new Promise(done => {
    setTimeout(done, TURN_TIMEOUT);
    refetch().finally(done);
  }));
}

// Fetches `path`, and refetches it after each change that matches `concerns`. The previous data
// is kept until a newer response arrives. With `interval`, it also refetches periodically.
// `wait` is the time for which the manager waits on purpose, which is no sign that it is busy.
export function useRead(path, concerns, interval = 0, wait = 0) {
  const [found, set] = useState({});
  useEffect(() => {
    let disposed = false, busy = false, due = false, timer = null, elapsed = 0, finishedAt = -Infinity, delay = 0;
    const refetch = async () => {
      if (disposed) return;
      const startedAt = performance.now();
      timer = null;
      busy = true;
      due = false;
      try {
        const data = await read(path);
        if (!disposed) set({path, data});
      } catch (error) {
        if (!disposed) set(before => ({...before, path, error}));
      }
      busy = false;
      finishedAt = performance.now();
      elapsed = finishedAt - startedAt - wait;
      if (due && !disposed) scheduleRefetch();
    };
    const scheduleRefetch = () => {
      due = true;
      if (busy || timer !== null) return;
      const keepsChanging = performance.now() - finishedAt < MIN_REFETCH_DELAY;
      delay = Math.max(MIN_REFETCH_DELAY, keepsChanging ? Math.min(1.5 * delay, BUSY_REFETCH_DELAY) : 0);
      timer = setTimeout(() => inTurn(refetch), Math.max(delay, REFETCH_DELAY_FACTOR * elapsed));
    };
    if (path) refetch();
    const unsubscribe = on("change", change => path && concerns(change) && scheduleRefetch());
    const poll = interval ? setInterval(scheduleRefetch, interval) : null;
    return () => {
      clearInterval(poll);
      disposed = true;
      clearTimeout(timer);
      unsubscribe();
    };
  }, [path]);
  return {...found, again: found.path !== path};
}

// Returns the past events that match `params`, preceded by new ones from the event stream.
export function useEvents(params) {
  const path = `/past-events?${new URLSearchParams(Object.entries(params).filter(([, value]) => value))}`;
  const found = useRead(path, change => change === EVERYTHING);
  const [newEvents, setNewEvents] = useState([]);
  useEffect(() => {
    setNewEvents([]);
    if (params.offset) return undefined;
    return on("event", event => matches(event, params) &&
      setNewEvents(before => [event, ...before].slice(0, params.limit)));
  }, [path]);
  if (!found.data) return found;
  const items = found.data.items, newest = items[0]?.index ?? 0;
  const all = [...newEvents.filter(event => event.index > newest), ...items];
  return {...found, data: {...found.data, items: all.slice(0, params.limit)}};
}

const matches = (event, {service, search}) =>
  (!service || event.service === service) &&
  (!search || event.message.toLowerCase().includes(search.toLowerCase()));
