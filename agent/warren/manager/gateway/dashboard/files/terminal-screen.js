// A terminal's grid of cells, its cursor and its scrollback. Positions count from 0.
// The cost of every operation is bounded by the size of the grid, whatever count it is given.
import {PLAIN, erasedStyle} from "./terminal-styles.js";

export const MAX_HISTORY = 2000;
const MAX_CELL_LENGTH = 16;  // This limits the combining marks on one character.

const clamp = (value, low, high) => Math.max(low, Math.min(value, high));

// One row. Cells beyond the end of `cells` are blank, and the second cell of a wide character is "".
class Line {
  cells = [];
  styles = [];
  wraps = false;    // Whether the text continues on the next line.
  changed = true;   // The view resets this when it has drawn the line.

  put(x, text, style) {
    this.#pad(x);
    this.cells[x] = text;
    this.styles[x] = style;
  }

  // Blanks a wide character that a change from `x` on, or up to `x`, would cut in half.
  split(x) {
    if (this.cells[x] === "") this.cells[x - 1] = this.cells[x] = " ";
    this.changed = true;
  }

  erase(from, to, style) {
    this.split(from);
    this.split(to);
    if (style === PLAIN && to >= this.cells.length) this.cut(from);
    else for (let x = from; x < to; x += 1) this.put(x, " ", style);
  }

  splice(x, removed, inserted, style) {
    this.split(x);
    this.split(x + removed);
    this.#pad(x);
    this.cells.splice(x, removed, ...Array(inserted).fill(" "));
    this.styles.splice(x, removed, ...Array(inserted).fill(style));
  }

  cut(length) {
    if (length >= this.cells.length) return;
    this.split(length);
    this.cells.length = this.styles.length = length;
  }

  #pad(length) {
    while (this.cells.length < length) {
      this.cells.push(" ");
      this.styles.push(PLAIN);
    }
  }
}

export class Screen {
  x = 0;
  y = 0;
  style = PLAIN;
  wrapPending = false;  // Whether the last column was just written, so that the next character starts a line.
  #history = [];
  #keepsHistory;

  constructor(columns, rows, {keepsHistory}) {
    Object.assign(this, {columns, rows, top: 0, bottom: rows - 1});
    this.#keepsHistory = keepsHistory;
    this.lines = Array.from({length: rows}, () => new Line());
  }

  get history() {
    return this.#history.slice(-MAX_HISTORY);
  }

  clearHistory() {
    this.#history = [];
  }

  moveTo(x, y) {
    this.x = clamp(x, 0, this.columns - 1);
    this.y = clamp(y, 0, this.rows - 1);
    this.wrapPending = false;
  }

  // Moves up or down, but not across a margin of the scroll region from the inside.
  moveRows(count) {
    const top = this.y >= this.top ? this.top : 0, bottom = this.y <= this.bottom ? this.bottom : this.rows - 1;
    this.moveTo(this.x, clamp(this.y + count, top, bottom));
  }

  print(text, width, {wraps, inserts}) {
    if (width > this.columns) return;
    if (this.wrapPending || this.x + width > this.columns) {
      if (wraps) this.#wrap();
      else this.x = this.columns - width;
    }
    if (inserts) this.insertCells(width);
    const line = this.#editedLine();
    line.split(this.x);
    line.split(this.x + width);
    line.put(this.x, text, this.style);
    if (width === 2) line.put(this.x + 1, "", this.style);
    this.wrapPending = this.x + width === this.columns;
    this.x = Math.min(this.x + width, this.columns - 1);
  }

  // Adds a combining mark to the character before the cursor.
  combine(mark) {
    const line = this.lines[this.y];
    let x = this.wrapPending ? this.x : this.x - 1;
    if (line.cells[x] === "") x -= 1;
    if (line.cells[x]?.length < MAX_CELL_LENGTH) line.cells[x] += mark;
    line.changed = true;
  }

  lineFeed() {
    if (this.y === this.bottom) this.scrollUp(1);
    this.moveTo(this.x, this.y === this.bottom ? this.y : this.y + 1);
  }

  reverseLineFeed() {
    if (this.y === this.top) this.scrollDown(1);
    this.moveTo(this.x, this.y === this.top ? this.y : this.y - 1);
  }

  scrollUp(count) {
    for (let left = Math.min(count, this.bottom - this.top + 1); left > 0; left -= 1) {
      if (this.top === 0) this.#remember(this.lines[0]);
      this.#replaceLine(this.top, this.bottom);
    }
  }

  scrollDown(count, top = this.top) {
    for (let left = Math.min(count, this.bottom - top + 1); left > 0; left -= 1) this.#replaceLine(this.bottom, top);
  }

  insertLines(count) {
    if (this.y < this.top || this.y > this.bottom) return;
    this.scrollDown(count, this.y);
    this.moveTo(0, this.y);
  }

  deleteLines(count) {
    if (this.y < this.top || this.y > this.bottom) return;
    for (let left = Math.min(count, this.bottom - this.y + 1); left > 0; left -= 1) {
      this.#replaceLine(this.y, this.bottom);
    }
    this.moveTo(0, this.y);
  }

  insertCells(count) {
    this.lines[this.y].splice(this.x, 0, Math.min(count, this.columns - this.x), erasedStyle(this.style));
    this.lines[this.y].cut(this.columns);
    this.wrapPending = false;
  }

  deleteCells(count) {
    const removed = Math.min(count, this.columns - this.x);
    this.#editedLine().splice(this.x, removed, 0, PLAIN);
    this.eraseCells(this.columns - removed, this.columns);
  }

  eraseCells(from, to) {
    this.#editedLine().erase(from, Math.min(to, this.columns), erasedStyle(this.style));
    if (to >= this.columns) this.lines[this.y].wraps = false;
    this.wrapPending = false;
  }

  eraseLines(from, to) {
    for (let y = from; y < to; y += 1) this.lines[y] = this.#blankLine();
  }

  // Keeps the cursor's line in view. Lines are not wrapped again.
  resize(columns, rows) {
    let y = this.y;
    while (this.lines.length > rows) {
      if (y < this.lines.length - 1 && (!this.#keepsHistory || !this.lines.at(-1).cells.length || y === 0)) {
        this.lines.pop();
      } else {
        this.#remember(this.lines.shift());
        y -= 1;
      }
    }
    while (this.lines.length < rows) {
      if (this.#history.length && y === this.lines.length - 1) y = this.lines.unshift(this.#history.pop()) - 1;
      else this.lines.push(new Line());
    }
    Object.assign(this, {columns, rows, top: 0, bottom: rows - 1});
    this.moveTo(this.x, y);
  }

  // A line keeps the text that a narrower screen hides until it is edited.
  #editedLine() {
    this.lines[this.y].cut(this.columns);
    return this.lines[this.y];
  }

  #wrap() {
    this.lines[this.y].wraps = true;
    this.lineFeed();
    this.x = 0;
  }

  // Removes the line at `from`, shifts the lines between, and puts a blank one at `to`.
  #replaceLine(from, to) {
    const step = Math.sign(to - from);
    for (let y = from; y !== to; y += step) this.lines[y] = this.lines[y + step];
    this.lines[to] = this.#blankLine();
  }

  #blankLine() {
    const line = new Line();
    if (this.style.background !== null) line.erase(0, this.columns, erasedStyle(this.style));
    return line;
  }

  // Trims in batches, because removing the first item of an array moves all others.
  #remember(line) {
    if (this.#keepsHistory && this.#history.push(line) >= 2 * MAX_HISTORY) this.#history = this.history;
  }
}
