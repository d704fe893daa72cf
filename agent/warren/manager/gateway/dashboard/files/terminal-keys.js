// Translates keys and pasted text into what xterm sends to a program.

const CURSOR_KEYS = {ArrowUp: "A", ArrowDown: "B", ArrowRight: "C", ArrowLeft: "D", Home: "H", End: "F"};
const FIRST_FUNCTION_KEYS = {F1: "P", F2: "Q", F3: "R", F4: "S"};
const NUMBERED_KEYS = {
  Insert: 2, Delete: 3, PageUp: 5, PageDown: 6, F5: 15, F6: 17, F7: 18, F8: 19, F9: 20, F10: 21, F11: 23, F12: 24,
};
const CONTROL_KEYS = {Enter: "\r", Tab: "\t", Escape: "\x1b", Backspace: "\x7f"};
const WITH_CONTROL = {" ": "\0", "/": "\x1f", Backspace: "\b"};

// Returns whether the browser keeps a key: to leave the terminal, to paste, or for its own shortcuts.
export function isForBrowser({key, ctrlKey, shiftKey, altKey, metaKey}) {
  if (metaKey || (shiftKey && (key === "Tab" || key === "Insert"))) return true;
  return ctrlKey && !altKey && (key === "Insert" || key === "v" || (shiftKey && /^[a-z]$/i.test(key)));
}

// Returns what a key sends, or null for a key that types text or nothing.
export function sequenceOf({key, ctrlKey = false, shiftKey = false, altKey = false}, {applicationKeys}) {
  const modifiers = 1 + shiftKey + 2 * altKey + 4 * ctrlKey;
  const letter = CURSOR_KEYS[key] ?? FIRST_FUNCTION_KEYS[key];
  if (letter && modifiers > 1) return `\x1b[1;${modifiers}${letter}`;
  if (letter) return (applicationKeys || key in FIRST_FUNCTION_KEYS ? "\x1bO" : "\x1b[") + letter;
  if (key in NUMBERED_KEYS) return `\x1b[${NUMBERED_KEYS[key]}${modifiers > 1 ? `;${modifiers}` : ""}~`;
  if (ctrlKey && altKey) return null;  // Windows reports AltGr this way.
  if (ctrlKey && key in WITH_CONTROL) return WITH_CONTROL[key];
  if (ctrlKey && /^[@-_a-z]$/.test(key)) return String.fromCharCode(key.charCodeAt(0) & 0x1f);
  if (key in CONTROL_KEYS) return (altKey ? "\x1b" : "") + CONTROL_KEYS[key];
  // Other characters with Alt are text, because the Option key of a Mac types them.
  return altKey && /^[a-z0-9.]$/i.test(key) ? `\x1b${key}` : null;
}

// Removes control characters, with which pasted text could end the brackets and run a command.
export function pasted(text, {bracketedPaste}) {
  const clean = text.replace(/\r?\n/g, "\r").replace(/(?![\t\r])\p{Cc}/gu, "");
  return bracketedPaste ? `\x1b[200~${clean}\x1b[201~` : clean;
}

// Returns the keys that turn the text `before` into `after`. On-screen keyboards replace words as they are typed.
export function corrections(before, after) {
  const old = [...before], typed = [...after];
  let kept = 0;
  while (kept < old.length && old[kept] === typed[kept]) kept += 1;
  return "\x7f".repeat(old.length - kept) + typed.slice(kept).join("").replaceAll("\n", "\r");
}
