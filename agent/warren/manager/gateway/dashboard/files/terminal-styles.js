// The colors and attributes of a terminal's cells. A style is immutable, so that cells can share it.
// A color is null for the default, a number in the 256-color palette, or a string such as "#ff8000".

export const PLAIN = Object.freeze({
  foreground: null, background: null,
  bold: false, faint: false, italic: false, underline: false, inverse: false, hidden: false, struck: false,
});

const CHANGES = {
  0: PLAIN, 1: {bold: true}, 2: {faint: true}, 3: {italic: true}, 4: {underline: true}, 7: {inverse: true},
  8: {hidden: true}, 9: {struck: true}, 21: {underline: true}, 22: {bold: false, faint: false}, 23: {italic: false},
  24: {underline: false}, 27: {inverse: false}, 28: {hidden: false}, 29: {struck: false},
  39: {foreground: null}, 49: {background: null},
};
for (let color = 0; color < 8; color += 1) {
  CHANGES[30 + color] = {foreground: color};
  CHANGES[40 + color] = {background: color};
  CHANGES[90 + color] = {foreground: color + 8};
  CHANGES[100 + color] = {background: color + 8};
}
const FOREGROUND = 38, BACKGROUND = 48, UNDERLINE_COLOR = 58;
const INDEXED = 5, DIRECT = 2;

// Returns the style after a Select Graphic Rendition sequence with these parameters.
export function changedStyle(style, parameters) {
  const changed = {...style}, rest = [...parameters];
  while (rest.length) {
    const [code, ...values] = rest.shift();
    if (code === FOREGROUND || code === BACKGROUND || code === UNDERLINE_COLOR) {
      const color = colorOf(values.length ? values : rest.splice(0, rest[0]?.[0] === DIRECT ? 4 : 2).flat());
      if (color !== undefined && code === FOREGROUND) changed.foreground = color;
      if (color !== undefined && code === BACKGROUND) changed.background = color;
    } else {
      Object.assign(changed, CHANGES[code === 4 && values[0] === 0 ? 24 : code]);
    }
  }
  return sameStyle(changed, PLAIN) ? PLAIN : changed;
}

function colorOf([kind, ...values]) {
  if (values.some(value => value > 255)) return undefined;
  if (kind === INDEXED) return values[0];
  return kind === DIRECT && values.length >= 3 ? hex(values.slice(-3)) : undefined;
}

const KEYS = Object.keys(PLAIN);

export const sameStyle = (one, other) => one === other || KEYS.every(key => one[key] === other[key]);

// Returns the style of erased cells, which keep only the background color.
export const erasedStyle = ({background}) => background === null ? PLAIN : {...PLAIN, background};

// Returns a color as a CSS value. The style sheet defines the first 16.
export function cssColor(color) {
  if (typeof color !== "number") return color;
  if (color < 16) return `var(--ansi-${color})`;
  if (color >= 232) return hex(Array(3).fill(8 + 10 * (color - 232)));
  const steps = [36, 6, 1].map(weight => Math.floor((color - 16) / weight) % 6);
  return hex(steps.map(step => step && 55 + 40 * step));
}

const hex = values => `#${values.map(value => value.toString(16).padStart(2, "0")).join("")}`;
