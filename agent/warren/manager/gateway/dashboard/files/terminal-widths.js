// The number of cells that a character takes in a terminal. It approximates wcwidth(3) with the browser's own tables.

const ZERO = /[\p{Mn}\p{Me}\p{Cf}\u1160-\u11ff]/u;
const EMOJI = /(?!\p{Regional_Indicator})\p{Emoji_Presentation}/u;
// Browsers do not expose the property East_Asian_Width, so these are its wide and fullwidth blocks.
const WIDE = [
  [0x1100, 0x115f], [0x2329, 0x232a], [0x2e80, 0x303e], [0x3041, 0xa4cf], [0xa960, 0xa97f], [0xac00, 0xd7a3],
  [0xf900, 0xfaff], [0xfe10, 0xfe19], [0xfe30, 0xfe6f], [0xff01, 0xff60], [0xffe0, 0xffe6], [0x16fe0, 0x1b2ff],
  [0x1f200, 0x1f265], [0x20000, 0x3fffd],
];

export function widthOf(code) {
  if (code < 0x300) return 1;
  const character = String.fromCodePoint(code);
  if (ZERO.test(character)) return 0;
  return EMOJI.test(character) || WIDE.some(([first, last]) => code >= first && code <= last) ? 2 : 1;
}
