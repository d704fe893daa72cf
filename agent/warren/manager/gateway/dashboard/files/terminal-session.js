// One command in a task. Its output is a streamed response, and its input is sent in numbered requests, one at a time.
import {ApiError, streamLines, write} from "./live.js";
import {pathSegment} from "./routing.js";

const MAX_TERMINALS = 4;        // Each takes one of the six connections that a browser opens to a manager.
const MAX_REQUEST_BYTES = 16_384;
const MAX_PENDING_BYTES = 1 << 20;
const MAX_PENDING_REPLIES = 256;
const MAX_BUSY_TIME = 8;        // The milliseconds of output processing after which the page handles events.
const OUTPUT_WINDOW = 262_144;  // The bytes that the manager sends ahead of the acknowledgments.
const RETRY_DELAY = 1000;

export class Session {
  #listener;
  #controller = new AbortController();
  #id = null;
  #sequence = 1;
  #pending = [];
  #size = null;
  #isSending = false;
  #received = 0;
  #acknowledged = 0;

  // `listener` has the methods started(), output(bytes) and warning(text). An empty text withdraws the warning.
  constructor(listener) {
    this.#listener = listener;
  }

  // Returns the command's exit code, or null after `close`. Throws an ApiError if it ends in another way.
  async run(task, options) {
    try {
      return await withFreeConnection(() => this.#read(task, {...options, window: OUTPUT_WINDOW}));
    } finally {
      this.close();
    }
  }

  // The manager ends the command when the response is closed.
  close() {
    this.#controller.abort();
  }

  type(text) {
    const bytes = new TextEncoder().encode(text);
    if (this.#pending.length + bytes.length > MAX_PENDING_BYTES) {
      this.#listener.warning("The input was not sent, because it is larger than 1 MiB.");
      return;
    }
    for (const byte of bytes) this.#pending.push(byte);
    this.#flush();
  }

  // A program that asks faster than the answers are sent must not delay the user's Ctrl-C.
  reply(text) {
    if (this.#pending.length < MAX_PENDING_REPLIES) this.type(text);
  }

  resize(size) {
    this.#size = size;
    this.#flush();
  }

  async #read(task, options) {
    const {signal} = this.#controller, path = `/tasks/${pathSegment(task)}/terminal`;
    let busySince = performance.now();
    for await (const lines of streamLines(path, signal, {"content-type": "application/json"}, options)) {
      for (const line of lines.filter(Boolean)) {
        if (signal.aborted) return null;
        const message = JSON.parse(line);
        if (message.error) throw new ApiError(0, message.message);
        if ("exit_code" in message) return message.exit_code;
        this.#handle(message);
        if (performance.now() - busySince < MAX_BUSY_TIME) continue;
        await nextTask();
        busySince = performance.now();
      }
    }
    if (signal.aborted) return null;
    throw new ApiError(0, "the connection was lost");
  }

  #handle({terminal, output}) {
    if (output) this.#show(decode(output));
    if (!terminal) return;
    this.#id = terminal;
    this.#listener.started();
    this.#flush();
  }

  // An acknowledgment does not wait behind input, which the command may read only after it has written.
  #show(bytes) {
    this.#listener.output(bytes);
    this.#received += bytes.length;
    if (this.#received - this.#acknowledged < OUTPUT_WINDOW / 2) return;
    this.#acknowledged = this.#received;
    this.#send({received: this.#received});
  }

  async #flush() {
    if (this.#isSending || !this.#id) return;
    this.#isSending = true;
    while ((this.#pending.length || this.#size) && !this.#controller.signal.aborted) {
      const data = btoa(String.fromCharCode(...this.#pending.splice(0, MAX_REQUEST_BYTES)));
      const body = {sequence: this.#sequence, data, ...this.#size};
      this.#size = null;
      await this.#send(body);
      this.#sequence += 1;
    }
    this.#isSending = false;
  }

  // Repeats a request until it succeeds, so that the command never gets input with a gap. The manager ignores repeats.
  async #send(body) {
    for (let hasFailed = false; !this.#controller.signal.aborted; hasFailed = true) {
      try {
        await write("POST", `/terminals/${this.#id}/input`, body);
        if (hasFailed) this.#listener.warning("");
        return;
      } catch (error) {
        if (error.status !== 404) this.#listener.warning(`The input is delayed: ${error.message}.`);
        await new Promise(done => setTimeout(done, RETRY_DELAY));
      }
    }
  }
}

// Holds one of a few locks that all tabs share. Without a free connection, no tab could send input.
async function withFreeConnection(run) {
  for (let number = 0; number < MAX_TERMINALS; number += 1) {
    const done = await navigator.locks.request(`terminal-${number}`, {ifAvailable: true},
      async lock => lock && {result: await run()});
    if (done) return done.result;
  }
  throw new ApiError(0, `this browser has ${MAX_TERMINALS} open terminals on this manager; close one`);
}

function decode(base64) {
  const text = atob(base64), bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += 1) bytes[at] = text.charCodeAt(at);
  return bytes;
}

// Unlike a timer, a message is not delayed in a hidden tab.
const nextTask = () => new Promise(done => {
  const {port1, port2} = new MessageChannel();
  port1.onmessage = () => done(port1.close());
  port2.postMessage(null);
});
