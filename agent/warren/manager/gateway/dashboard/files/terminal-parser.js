// Splits a terminal's output into text, control characters and escape sequences, as ECMA-48 defines them.
// It keeps a bounded amount of state between chunks. Control strings, which set titles, links and the clipboard in
// other terminals, are skipped without being stored.

const BELL = 0x07, CANCEL = 0x18, SUBSTITUTE = 0x1a, ESCAPE = 0x1b, DELETE = 0x7f;
const MAX_PARAMETERS = 32;
const MAX_VALUE = 65_535;
const MAX_MARKS = 3;

// `handler` has the methods print(code), control(code), escape(name) and sequence(name, parameters). A name consists
// of the private and intermediate characters and the final one, such as "?h". Each parameter is a list of the values
// that colons separate, in which an omitted value is 0.
export class Parser {
  #handler;
  #decoder = new TextDecoder("utf-8", {ignoreBOM: true});
  #state = this.#text;
  #marks = "";
  #parameters = [];
  #count = 0;

  constructor(handler) {
    this.#handler = handler;
  }

  write(bytes) {
    const text = this.#decoder.decode(bytes, {stream: true});
    for (let at = 0; at < text.length; at += 1) {
      const code = text.codePointAt(at);
      if (code > 0xffff) at += 1;
      if (code === ESCAPE) {
        this.#marks = "";
        this.#state = this.#escape;
      } else if (code === CANCEL || code === SUBSTITUTE) {
        this.#state = this.#text;
      } else {
        this.#state(code);
      }
    }
  }

  #text(code) {
    if (code < 0x20) this.#handler.control(code);
    else if (code < DELETE || code >= 0xa0) this.#handler.print(code);
  }

  #escape(code) {
    if (code < 0x20) return this.#handler.control(code);
    if (code < 0x30) return this.#mark(code);
    const name = this.#marks + String.fromCodePoint(code);
    this.#state = this.#text;
    if (name === "[") {
      this.#parameters = [[0]];
      this.#count = 1;
      this.#state = this.#sequence;
    } else if (name === "]") {
      this.#state = this.#stringUntilBell;
    } else if (["P", "X", "^", "_"].includes(name)) {
      this.#state = this.#string;
    } else {
      this.#handler.escape(name);
    }
  }

  #sequence(code) {
    if (code < 0x20) return this.#handler.control(code);
    if (code >= 0x30 && code <= 0x3b) return this.#parameter(code);
    if (code < 0x40) return this.#mark(code);
    this.#state = this.#text;
    if (this.#count > MAX_PARAMETERS) return;
    this.#handler.sequence(this.#marks + String.fromCodePoint(code), this.#parameters);
  }

  #parameter(code) {
    if (this.#count > MAX_PARAMETERS) return;
    const values = this.#parameters.at(-1);
    if (code <= 0x39) {
      values.push(Math.min(values.pop() * 10 + code - 0x30, MAX_VALUE));
      return;
    }
    this.#count += 1;
    if (code === 0x3a) values.push(0);
    else this.#parameters.push([0]);
  }

  #mark(code) {
    if (this.#marks.length < MAX_MARKS) this.#marks += String.fromCharCode(code);
  }

  #stringUntilBell(code) {
    if (code === BELL) this.#state = this.#text;
  }

  // Only an escape or cancel character ends this state.
  #string() {}
}
