// Formats numbers, sizes and times.
import {html} from "./preact.js";

export const count = (number, one, many = `${one}s`) =>
  `${number.toLocaleString("en")} ${number === 1 ? one : many}`;

export const humanize = text => text.replaceAll("_", " ");

const UNITS = {KiB: 1024, MiB: 1024 ** 2, GiB: 1024 ** 3, TiB: 1024 ** 4};

export function parseBytes(text) {
  const [, number, unit] = String(text || 0).match(/^([\d.]+)(\w*)$/) || [0, 0];
  return Number(number) * (UNITS[unit] || 1);
}

export function size(bytes) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let at = 0;
  for (; bytes >= 1024 && at < 4; at += 1) bytes /= 1024;
  return `${Number(bytes.toFixed(bytes < 10 ? 1 : 0))} ${units[at]}`;
}

export function Time({at}) {
  if (!at) return null;
  const moment = new Date(at), today = new Date();
  const clock = moment.toLocaleTimeString("en-GB");
  const isToday = moment.toDateString() === today.toDateString();
  const day = isToday ? "" : `${moment.toLocaleDateString("en-GB", {day: "numeric", month: "short"})} `;
  return html`<time datetime=${moment.toISOString()} title=${moment.toString()}>${day}${clock}</time>`;
}

const TIME_UNITS = [["d", 86_400], ["h", 3600], ["m", 60], ["s", 1]];

// Returns a duration in its two largest units, such as "3h 20m".
export function duration(seconds) {
  const whole = Math.round(Math.abs(seconds));
  const at = TIME_UNITS.findIndex(([, length]) => whole >= length);
  if (at < 0) return "0s";
  const [unit, length] = TIME_UNITS[at], [smallUnit, smallLength] = TIME_UNITS[at + 1] || [];
  const rest = Math.floor(whole % length / smallLength);
  return `${Math.floor(whole / length)}${unit}${rest ? ` ${rest}${smallUnit}` : ""}`;
}

// Returns the distance of a time from now, such as "in 3d 4h" or "20m ago".
export function relativeTime(at) {
  const seconds = (new Date(at) - Date.now()) / 1000;
  return seconds > 0 ? `in ${duration(seconds)}` : `${duration(seconds)} ago`;
}
