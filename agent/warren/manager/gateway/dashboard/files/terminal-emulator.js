// Interprets the control functions that programs use with TERM=xterm, and applies them to a screen.
// It ignores all others, including mouse reports. Its only replies are fixed strings and the cursor position, so
// that output cannot type text of its own choice.
import {Parser} from "./terminal-parser.js";
import {Screen} from "./terminal-screen.js";
import {PLAIN, changedStyle} from "./terminal-styles.js";
import {widthOf} from "./terminal-widths.js";

const TAB_WIDTH = 8;
const LINE_DRAWING = "◆▒␉␌␍␊°±␤␋┘┐┌└┼⎺⎻─⎼⎽├┤┴┬│≤≥π≠£·";  // The replacements for ` to ~.
const MODES = {
  applicationKeys: false, origin: false, wraps: true, showsCursor: true, bracketedPaste: false, inserts: false,
};
const PRIVATE_MODES = {1: "applicationKeys", 6: "origin", 7: "wraps", 25: "showsCursor", 2004: "bracketedPaste"};

export class Emulator {
  #parser = new Parser(this);
  #reply;
  #main;
  #saved = new WeakMap();  // The saved cursor of each screen.
  #tabs = new Map();       // The columns whose tab stop was set or cleared.
  #hasDefaultTabs = true;
  #charsets;
  #last = 0;

  // `reply` receives the answers to a program's queries.
  constructor(columns, rows, reply) {
    this.#reply = reply;
    this.screen = this.#main = new Screen(columns, rows, {keepsHistory: true});
    this.#resetModes();
  }

  write(bytes) {
    this.#parser.write(bytes);
  }

  resize(columns, rows) {
    for (const screen of new Set([this.#main, this.screen])) {
      const before = screen.y, saved = this.#saved.get(screen);
      screen.resize(columns, rows);
      if (saved) saved.y += screen.y - before;
    }
  }

  // Undoes what an earlier command has left behind, and moves below its output.
  prepareForCommand() {
    this.#parser = new Parser(this);
    this.screen = this.#main;
    this.#resetModes();
    const {screen} = this, last = screen.lines.findLastIndex(line => line.cells.length);
    screen.moveTo(0, last);
    if (last >= 0) screen.lineFeed();
  }

  print(code) {
    const {drawing, active} = this.#charsets;
    const isDrawing = drawing[active] && code >= 0x60 && code <= 0x7e;
    const text = isDrawing ? LINE_DRAWING[code - 0x60] : String.fromCodePoint(code), width = widthOf(code);
    if (!width) return this.screen.combine(text);
    this.screen.print(text, width, this.modes);
    this.#last = code;
  }

  control(code) {
    const {screen} = this;
    switch (code) {
      case 0x08: return screen.moveTo(screen.x - 1, screen.y);
      case 0x09: return this.#tab(1, 1);
      case 0x0a: case 0x0b: case 0x0c: return screen.lineFeed();
      case 0x0d: return screen.moveTo(0, screen.y);
      case 0x0e: this.#charsets.active = 1; break;
      case 0x0f: this.#charsets.active = 0; break;
    }
  }

  escape(name) {
    const {screen} = this;
    switch (name) {
      case "7": return this.#saveCursor();
      case "8": return this.#restoreCursor();
      case "D": return screen.lineFeed();
      case "E": screen.lineFeed(); return screen.moveTo(0, screen.y);
      case "H": this.#tabs.set(screen.x, true); break;
      case "M": return screen.reverseLineFeed();
      case "c": return this.#reset();
      case "(0": case "(B": this.#charsets.drawing[0] = name === "(0"; break;
      case ")0": case ")B": this.#charsets.drawing[1] = name === ")0"; break;
    }
  }

  sequence(name, parameters) {
    const {screen} = this, {x, y} = screen, values = parameters.map(([value]) => value);
    const [first, second] = values, count = first || 1;
    switch (name) {
      case "A": return screen.moveRows(-count);
      case "B": case "e": return screen.moveRows(count);
      case "C": case "a": return screen.moveTo(x + count, y);
      case "D": return screen.moveTo(x - count, y);
      case "E": screen.moveTo(0, y); return screen.moveRows(count);
      case "F": screen.moveTo(0, y); return screen.moveRows(-count);
      case "G": case "`": return screen.moveTo(count - 1, y);
      case "H": case "f": return this.#address((second || 1) - 1, count - 1);
      case "d": return this.#address(x, count - 1);
      case "I": return this.#tab(1, count);
      case "Z": return this.#tab(-1, count);
      case "J": case "?J": return this.#eraseInDisplay(first);
      case "K": case "?K": return this.#eraseInLine(first);
      case "X": return screen.eraseCells(x, x + count);
      case "@": return screen.insertCells(count);
      case "P": return screen.deleteCells(count);
      case "L": return screen.insertLines(count);
      case "M": return screen.deleteLines(count);
      case "S": return screen.scrollUp(count);
      case "T": return screen.scrollDown(count);
      case "b": return this.#repeat(count);
      case "g": return this.#clearTabs(first);
      case "m": screen.style = changedStyle(screen.style, parameters); break;
      case "r": return this.#setRegion(count - 1, Math.min(second || screen.rows, screen.rows) - 1);
      case "s": return this.#saveCursor();
      case "u": return this.#restoreCursor();
      case "h": case "l": if (values.includes(4)) this.modes.inserts = name === "h"; break;
      case "?h": case "?l": return values.forEach(mode => this.#setMode(mode, name === "?h"));
      case "!p": return this.#resetModes();
      case "c": return this.#reply("\x1b[?1;2c");
      case "n": return this.#report(first);
    }
  }

  #address(x, y) {
    const {screen} = this;
    screen.moveTo(x, this.modes.origin ? Math.min(screen.top + y, screen.bottom) : y);
  }

  #tab(step, count) {
    const {screen} = this, end = step > 0 ? screen.columns - 1 : 0;
    for (let left = count; left > 0 && screen.x !== end;) {
      screen.moveTo(screen.x + step, screen.y);
      if (this.#tabs.get(screen.x) ?? (this.#hasDefaultTabs && screen.x % TAB_WIDTH === 0)) left -= 1;
    }
  }

  #clearTabs(which) {
    if (which === 0) this.#tabs.set(this.screen.x, false);
    if (which !== 3) return;
    this.#tabs.clear();
    this.#hasDefaultTabs = false;
  }

  #eraseInDisplay(which) {
    const {screen} = this;
    if (which <= 1) this.#eraseInLine(which);
    if (which === 0) screen.eraseLines(screen.y + 1, screen.rows);
    if (which === 1) screen.eraseLines(0, screen.y);
    if (which === 2) screen.eraseLines(0, screen.rows);
    if (which === 3) screen.clearHistory();
  }

  #eraseInLine(which) {
    const {screen} = this;
    if (which === 0 && screen.wrapPending) return;  // Unlike xterm, this keeps the character that was just written.
    if (which <= 2) screen.eraseCells(which === 0 ? screen.x : 0, which === 1 ? screen.x + 1 : screen.columns);
  }

  #repeat(count) {
    for (let left = Math.min(count, this.screen.columns); left > 0 && this.#last; left -= 1) this.print(this.#last);
  }

  #setRegion(top, bottom) {
    if (top >= bottom) return;
    Object.assign(this.screen, {top, bottom});
    this.#address(0, 0);
  }

  #setMode(mode, isSet) {
    if (mode in PRIVATE_MODES) this.modes[PRIVATE_MODES[mode]] = isSet;
    if (mode === 6) this.#address(0, 0);
    if (isSet && (mode === 1048 || mode === 1049)) this.#saveCursor();
    if (mode === 47 || mode === 1047 || mode === 1049) this.#useAlternate(isSet);
    if (!isSet && (mode === 1048 || mode === 1049)) this.#restoreCursor();
  }

  #useAlternate(isAlternate) {
    if (isAlternate === (this.screen !== this.#main)) return;
    const {columns, rows, x, y, style, top, bottom} = this.screen;
    this.screen = isAlternate ? new Screen(columns, rows, {keepsHistory: false}) : this.#main;
    Object.assign(this.screen, {style, top, bottom}).moveTo(x, y);
  }

  #saveCursor() {
    const {x, y, style} = this.screen, {drawing, active} = this.#charsets;
    this.#saved.set(this.screen, {x, y, style, origin: this.modes.origin, drawing: [...drawing], active});
  }

  #restoreCursor() {
    const {x = 0, y = 0, style = PLAIN, origin = false, drawing = [], active = 0} = this.#saved.get(this.screen) ?? {};
    this.screen.moveTo(x, y);
    this.screen.style = style;
    this.modes.origin = origin;
    this.#charsets = {drawing: [...drawing], active};
  }

  #report(which) {
    const {x, y, top} = this.screen;
    if (which === 5) this.#reply("\x1b[0n");
    if (which === 6) this.#reply(`\x1b[${y + 1 - (this.modes.origin ? top : 0)};${x + 1}R`);
  }

  #resetModes() {
    this.modes = {...MODES};
    this.#charsets = {drawing: [], active: 0};
    this.#saved.delete(this.screen);
    Object.assign(this.screen, {style: PLAIN, top: 0, bottom: this.screen.rows - 1});
  }

  #reset() {
    this.screen = this.#main;
    this.#resetModes();
    this.#tabs.clear();
    this.#hasDefaultTabs = true;
    this.screen.eraseLines(0, this.screen.rows);
    this.screen.moveTo(0, 0);
  }
}
