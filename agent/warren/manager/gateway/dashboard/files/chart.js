// One line chart over time, with reference lines and a readout by pointer and keyboard. A null value is a gap.
import {html} from "./preact.js";

const BOUND_LABELS = {reserved: "Reserved", limit: "Limit", capacity: "Capacity"};
const BOUND_FACTOR_MAX = 20;  // A reference line further above the peak would flatten the chart.
const TICK_INTERVAL = 15 * 60_000;
const KEY_STEPS = {ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1, PageDown: -10, PageUp: 10,
  Home: -Infinity, End: Infinity};

const known = values => values.filter(value => value !== null);
const percent = share => `${(100 * share).toFixed(2)}%`;
const clock = (time, timeStyle) => new Date(time).toLocaleTimeString("en-GB", {timeStyle});

// `end` is the time of the last point and `step` the time between points, in milliseconds. `cursor` is the index of the
// point to read out, or null for the last one.
export function Chart({chart, bounds, end, step, cursor, onCursor}) {
  const {title, lines, format} = chart;
  const last = lines[0].values.length - 1, at = cursor ?? last;
  const peak = Math.max(chart.least, ...lines.flatMap(line => known(line.values)));
  const references = Object.entries(bounds || {}).filter(([, value]) => value)
    .map(([kind, value]) => ({kind, value, isDrawn: value <= BOUND_FACTOR_MAX * peak}));
  const drawn = references.filter(each => each.isDrawn);
  const top = axisTop(Math.max(peak, ...drawn.map(each => each.value)), chart.isBinary);
  const time = clock(end - (last - at) * step, "medium");
  const readout = line => line.values[at] === null ? "no data" : format(line.values[at]);
  const spoken = lines.map(line => `${line.label} ${readout(line)}`).join(", ");
  return html`<figure class=${`chart ${chart.isBad ? "errors" : ""}`} aria-label=${title}>
    <figcaption><h3>${title}</h3><span class="quiet">${time}</span></figcaption>
    <ul class="readout">${lines.map(line => html`<li key=${line.label}>
      <${Swatch} of=${`line-${line.position}`} />${line.label} <b>${readout(line)}</b></li>`)}</ul>
    <div class="plot">
      <div class="scale" aria-hidden="true">${[top, top / 2, 0].map(value => html`<span>${format(value)}</span>`)}</div>
      <svg role="slider" tabindex="0" aria-label=${`${title} over time`} aria-valuemin="0" aria-valuemax=${last}
        aria-valuenow=${at} aria-valuetext=${`${time}: ${spoken}`} ...${cursorHandlers(at, last, onCursor)}>
        ${[0, 0.5, 1].map(share => html`<${Level} class="grid" share=${share} />`)}
        <${TimeAxis} start=${end - last * step} end=${end} />
        ${drawn.map(each => html`<${Level} class=${each.kind} share=${each.value / top} />`)}
        ${drawn.map(each => html`<${ReferenceLabel} kind=${each.kind} share=${each.value / top} />`)}
        <svg viewBox=${`0 0 ${last} 100`} preserveAspectRatio="none">${lines.map(line => html`
          <path key=${line.label} class=${`line-${line.position}`} d=${pathOf(line.values, top)}></path>`)}</svg>
        ${lines.filter(line => line.values[at] !== null).map(line => html`<circle class=${`point-${line.position}`}
          cx=${percent(at / last)} cy=${percent(1 - line.values[at] / top)} r="3" />`)}
        ${cursor !== null && html`<line class="cursor" x1=${percent(at / last)} x2=${percent(at / last)} y2="100%" />`}
      </svg>
    </div>
    <ul class="chart-notes">
      ${references.map(each => html`<li key=${each.kind}>${each.isDrawn && html`<${Swatch} of=${each.kind} />`}
        ${BOUND_LABELS[each.kind]} ${format(each.value)}${!each.isDrawn && " (off the scale)"}</li>`)}
      ${lines.map(line => html`<li key=${line.label} class="summary">${summary(line, format, lines.length > 1)}</li>`)}
    </ul>
  </figure>`;
}

const Swatch = ({of}) =>
  html`<svg class="swatch" aria-hidden="true"><line class=${of} x2="100%" y1="50%" y2="50%" /></svg>`;

const Level = ({class: kind, share}) =>
  html`<line class=${kind} x2="100%" y1=${percent(1 - share)} y2=${percent(1 - share)} />`;

// A reservation may equal the limit or the capacity, so its label is further to the right.
const ReferenceLabel = ({kind, share}) => html`<text class="reference" x=${kind === "reserved" ? 60 : 4}
  y=${percent(1 - share)} dy=${share > 0.85 ? 12 : -4}>${BOUND_LABELS[kind]}</text>`;

function TimeAxis({start, end}) {
  const ticks = [], first = Math.ceil(start / TICK_INTERVAL) * TICK_INTERVAL;
  for (let time = first; time <= end; time += TICK_INTERVAL) ticks.push(time);
  return ticks.map(time => {
    const share = (time - start) / (end - start), x = percent(share);
    return html`<line class="grid" x1=${x} x2=${x} y2="100%" />
      <text x=${x} y="100%" dy="14" text-anchor=${share > 0.94 ? "end" : "middle"}>${clock(time, "short")}</text>`;
  });
}

function cursorHandlers(at, last, onCursor) {
  const moveTo = index => onCursor(Math.max(0, Math.min(last, index)));
  const point = event => {
    const box = event.currentTarget.getBoundingClientRect();
    moveTo(Math.round(last * (event.clientX - box.left) / box.width));
  };
  const press = event => {
    if (event.key === "Escape") onCursor(null);
    if (!(event.key in KEY_STEPS) || event.altKey || event.metaKey) return;
    event.preventDefault();
    moveTo(at + KEY_STEPS[event.key]);
  };
  // A finger leaves as soon as it is lifted, but its readout should stay.
  const leave = event => event.pointerType !== "touch" && onCursor(null);
  return {onPointerDown: point, onPointerMove: point, onPointerLeave: leave, onKeyDown: press,
    onBlur: () => onCursor(null)};
}

// Returns the next round number whose half is round too.
function axisTop(value, isBinary) {
  if (isBinary) {
    const power = 2 ** Math.ceil(Math.log2(value));
    return value <= 0.75 * power ? 0.75 * power : power;
  }
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 3, 4, 6, 8, 10].map(factor => factor * power).find(top => top >= value * (1 - 1e-9));
}

// Each run of values starts with a segment of no length, so that a single value between gaps shows as a dot.
function pathOf(values, top) {
  return values.map((value, index) => {
    if (value === null) return "";
    const point = `${index} ${(100 - 100 * value / top).toFixed(1)}`;
    return (values[index - 1] ?? null) === null ? `M${point}h0` : `L${point}`;
  }).join("");
}

function summary(line, format, isNamed) {
  const values = known(line.values), average = values.reduce((sum, value) => sum + value) / values.length;
  return `${isNamed ? `${line.label}: average` : "Average"} ${format(average)}, peak ${format(Math.max(...values))}`;
}
