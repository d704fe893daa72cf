// Draws a terminal's screen as rows of text nodes, so that the browser selects, searches and reads them out.
// Colors are set through the CSSOM, which the content security policy allows.
import {PLAIN, cssColor, sameStyle} from "./terminal-styles.js";

const ATTRIBUTES = ["bold", "faint", "italic", "underline", "hidden", "struck"];
const HISTORY_CELLS_PER_FRAME = 4000;
const FLOOD_INTERVAL = 100;  // The milliseconds between frames while output is faster than the scrollback fills.
const MAX_COLUMNS = 500, MAX_ROWS = 200;

export class View {
  #element;
  #emulator;
  #rows = new Map();  // The element of each line that is shown.
  #cursorLine = null;
  #frame = 0;
  #follows = true;
  #hasNewOutput = false;
  #isComplete = true;

  constructor(element, emulator) {
    this.#element = element;
    this.#emulator = emulator;
  }

  // Returns the columns and rows that fit. `probe` is an element that is 100 cells wide and one row high.
  measure(probe) {
    const {width, height} = probe.getBoundingClientRect(), {clientWidth, clientHeight} = this.#element;
    const fit = (count, most) => Math.max(2, Math.min(Math.floor(count) || 0, most));
    return {columns: fit(clientWidth / (width / 100), MAX_COLUMNS), rows: fit(clientHeight / height, MAX_ROWS)};
  }

  // Draws at the next frame. With `follow`, it also leaves the scrollback.
  update({follow = false} = {}) {
    this.#follows ||= follow;
    this.#hasNewOutput = true;
    this.#frame ||= requestAnimationFrame(() => this.#draw());
  }

  // Returns the selected text without padding, and without breaks in wrapped lines.
  selectedText() {
    const selection = getSelection();
    if (selection.isCollapsed) return "";
    const range = selection.getRangeAt(0), lines = new Map([...this.#rows].map(([line, row]) => [row, line]));
    const rows = [...this.#element.children].filter(row => range.intersectsNode(row));
    return rows.map((row, at) => {
      const part = range.cloneRange();
      if (!row.contains(range.startContainer)) part.setStart(row, 0);
      if (!row.contains(range.endContainer)) part.setEnd(row, row.childNodes.length);
      if (lines.get(row).wraps) return part.toString();
      return part.toString().trimEnd() + (at < rows.length - 1 ? "\n" : "");
    }).join("");
  }

  #draw() {
    const element = this.#element, {screen, modes} = this.#emulator;
    const follows = this.#follows || element.scrollHeight - element.scrollTop - element.clientHeight < 4;
    const lines = [...screen.history, ...screen.lines], kept = new Set(lines);
    for (const [line, row] of this.#rows) {
      if (kept.has(line)) continue;
      row.remove();
      this.#rows.delete(line);
    }
    if (this.#cursorLine) this.#cursorLine.changed = true;
    this.#cursorLine = modes.showsCursor ? screen.lines[screen.y] : null;
    if (this.#cursorLine) this.#cursorLine.changed = true;
    const isFlooded = this.#hasNewOutput && !this.#isComplete;
    this.#isComplete = this.#place(lines, screen, isFlooded ? 0 : HISTORY_CELLS_PER_FRAME);
    if (follows) element.scrollTop = element.scrollHeight;
    const drawAgain = () => requestAnimationFrame(() => this.#draw());
    this.#frame = this.#isComplete ? 0 : setTimeout(drawAgain, this.#hasNewOutput ? FLOOD_INTERVAL : 0);
    this.#follows = this.#hasNewOutput = false;
  }

  // Goes from the newest line to the oldest. It adds up to `budget` cells of scrollback, and returns whether
  // that was all.
  #place(lines, screen, budget) {
    let next = null, isComplete = true;
    for (let at = lines.length - 1; at >= 0; at -= 1) {
      const line = lines[at];
      if (!this.#rows.has(line)) {
        if (at < lines.length - screen.rows) budget -= line.cells.length + 20;
        isComplete = budget >= 0;
        if (!isComplete) continue;
        this.#rows.set(line, document.createElement("div"));
        line.changed = true;
      }
      const row = this.#rows.get(line);
      if (line.changed) row.replaceChildren(...runsOf(line, line === this.#cursorLine ? screen.x : -1).map(nodeOf));
      line.changed = false;
      if (!row.parentNode || row.nextSibling !== next) this.#element.insertBefore(row, next);
      next = row;
    }
    return isComplete;
  }
}

// Groups cells of the same style. A character that may come from another font gets a box of its own width.
function runsOf({cells, styles}, cursor) {
  const runs = [];
  for (let x = 0; x < Math.max(cells.length, cursor + 1); x += 1) {
    const text = cells[x] ?? " ", style = styles[x] ?? PLAIN, last = runs.at(-1), isWide = cells[x + 1] === "";
    const classes = [];
    if (isWide || text > "\u052f") classes.push(isWide ? "wide" : "narrow");
    if (x === cursor || (isWide && x + 1 === cursor)) classes.push("cursor");
    if (last && !classes.length && !last.classes.length && sameStyle(last.style, style)) last.text += text;
    else if (text) runs.push({text, style, classes});
  }
  return runs;
}

function nodeOf({text, style, classes}) {
  if (style === PLAIN && !classes.length) return document.createTextNode(text);
  const span = document.createElement("span");
  span.textContent = text;
  span.classList.add(...classes, ...ATTRIBUTES.filter(name => style[name]));
  const foreground = cssColor(style.foreground), background = cssColor(style.background);
  span.style.color = (style.inverse ? background ?? "var(--paper)" : foreground) ?? "";
  span.style.backgroundColor = (style.inverse ? foreground ?? "var(--ink)" : background) ?? "";
  return span;
}
