// The terminal on the page: it joins the emulator and its view, and takes keys, pasted text and new sizes.
// A hidden text field has the focus, because only a field opens an on-screen keyboard or an input method.
import {Component, html} from "./preact.js";
import {Emulator} from "./terminal-emulator.js";
import {corrections, isForBrowser, pasted, sequenceOf} from "./terminal-keys.js";
import {View} from "./terminal-view.js";

const BUTTONS = [
  ["Esc", {key: "Escape"}], ["Tab", {key: "Tab"}], ["Ctrl-C", {key: "c", ctrlKey: true}],
  ["Ctrl-D", {key: "d", ctrlKey: true}], ["←", {key: "ArrowLeft"}, "Left"], ["↓", {key: "ArrowDown"}, "Down"],
  ["↑", {key: "ArrowUp"}, "Up"], ["→", {key: "ArrowRight"}, "Right"],
];
const RESIZE_DELAY = 100;
const hasTouchKeyboard = () => matchMedia("(pointer: coarse)").matches;

// Calls `onInput(text)` for what the user types, `onReply(text)` for answers to a program, and `onResize(size)`.
export class TerminalPane extends Component {
  #parts = {};
  #emulator = new Emulator(80, 24, text => this.props.onReply(text));
  #view;
  #resizeTimer;
  #observer = new ResizeObserver(() => {
    clearTimeout(this.#resizeTimer);
    this.#resizeTimer = setTimeout(() => this.#fit(), RESIZE_DELAY);
  });
  #composed = "";  // The part of the field's text that has been sent.

  get size() {
    const {columns, rows} = this.#emulator.screen;
    return {columns, rows};
  }

  // Makes room for a new command, and takes the focus.
  begin() {
    this.#fit();
    this.#emulator.prepareForCommand();
    this.#view.update({follow: true});
    this.#focus();
  }

  write(bytes) {
    this.#emulator.write(bytes);
    this.#view.update();
  }

  componentDidMount() {
    this.#view = new View(this.#parts.screen, this.#emulator);
    this.#followViewport();
    this.#fit();
    this.#observer.observe(this.#parts.screen);
    visualViewport.addEventListener("resize", this.#followViewport);
    document.addEventListener("copy", this.#copy);
    // This version of Preact cannot name the composition events.
    this.#parts.field.addEventListener("compositionend", this.#readField);
  }

  componentWillUnmount() {
    this.#observer.disconnect();
    clearTimeout(this.#resizeTimer);
    visualViewport.removeEventListener("resize", this.#followViewport);
    document.removeEventListener("copy", this.#copy);
  }

  shouldComponentUpdate() {
    return false;
  }

  #fit() {
    const {columns, rows} = this.#view.measure(this.#parts.probe);
    if (columns === this.size.columns && rows === this.size.rows) return;
    this.#emulator.resize(columns, rows);
    this.#view.update({follow: true});
    this.props.onResize({columns, rows});
  }

  // An on-screen keyboard covers the page, and shrinks only the visual viewport.
  #followViewport = () => {
    const {frame, field} = this.#parts;
    frame.style.setProperty("--viewport", `${visualViewport.height * visualViewport.scale}px`);
    if (document.activeElement === field) frame.scrollIntoView({block: "nearest"});
  };

  #focus() {
    this.#parts.field.focus({preventScroll: true});
    this.#parts.frame.scrollIntoView({block: "nearest"});
  }

  #type(text) {
    this.props.onInput(text);
    this.#view.update({follow: true});
  }

  #press(key) {
    const text = sequenceOf(key, this.#emulator.modes);
    if (text === null) return false;
    this.#parts.field.value = this.#composed = "";
    this.#type(text);
    return true;
  }

  #onKeyDown = event => {
    const key = event.key.toLowerCase();
    if (event.isComposing || ["control", "shift", "alt", "meta"].includes(key)) return;
    if (key === "c" && (event.ctrlKey || event.metaKey) && this.#view.selectedText()) {
      event.preventDefault();
      document.execCommand("copy");
      getSelection().removeAllRanges();  // The next Ctrl-C interrupts the command.
      this.#focus();
      return;
    }
    if (event.key === "Tab" && event.shiftKey) return;
    this.#parts.field.focus({preventScroll: true});
    if (!isForBrowser(event) && this.#press(event)) event.preventDefault();
  };

  // An on-screen keyboard composes every word, so its text is sent at once and corrected later.
  #readField = event => {
    const {field} = this.#parts;
    if (event.isComposing && !hasTouchKeyboard()) return;
    this.#type(corrections(this.#composed, field.value));
    if (!event.isComposing) field.value = "";
    this.#composed = field.value;
  };

  #paste = event => {
    event.preventDefault();
    this.#type(pasted(event.clipboardData.getData("text/plain"), this.#emulator.modes));
  };

  #copy = event => {
    if (!this.#parts.screen.contains(getSelection().anchorNode)) return;
    event.preventDefault();
    event.clipboardData.setData("text/plain", this.#view.selectedText());
  };

  render() {
    const part = name => element => { this.#parts[name] = element; };
    const keepFocus = event => event.preventDefault();
    return html`<div class="terminal" ref=${part("frame")}>
      <div class="keys" role="group" aria-label="Keys">${BUTTONS.map(([text, key, name]) => html`
        <button type="button" aria-label=${name} onMouseDown=${keepFocus}
          onClick=${() => this.#press(key)}>${text}</button>`)}
      </div>
      <div class="glass" onKeyDown=${this.#onKeyDown} onPaste=${this.#paste}>
        <textarea ref=${part("field")} aria-label="Terminal" aria-describedby="terminal-help" onInput=${this.#readField}
          autocomplete="off" autocapitalize="off" spellcheck=${false}></textarea>
        <div class="screen" ref=${part("screen")} tabindex="-1" role="log" aria-live="off" aria-label="Output"
          translate=${false} onClick=${() => getSelection().isCollapsed && this.#focus()}></div>
        <div class="probe" ref=${part("probe")} aria-hidden="true"></div>
      </div>
    </div>`;
  }
}
