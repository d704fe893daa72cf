// The calls between services, as a graph and a table, and the callers and callees of one service.
import {html, useState} from "./preact.js";
import {affects, useRead, useVisible} from "./live.js";
import {layout} from "./layout.js";
import {query, useQuery} from "./routing.js";
import {count} from "./format.js";
import {Links, serviceUrl} from "./links.js";
import {ErrorNotice, State, Title} from "./parts.js";
import {Facts, PAGE_SIZE, Pagination, RadioGroup, Search, Section, Table, pageParams} from "./lists.js";

const MIN_SCALE = 0.85;  // A graph that does not fit at this scale scrolls.
const WINDOW = 2000;       // The manager measures for this long before it responds.
const INTERVAL = 5000;
const MAX_ARROWS = 60;
const MAX_PROBLEMS = 5;
const MAX_NAME_LENGTH = 24;
// The text and the status class of each kind of security, weakest first.
const SECURITY = {
  blocked: ["blocked", "bad"],
  plaintext: ["plaintext", "still"],
  partial: ["partly mTLS", "busy"],
  mtls: ["mTLS", "good"],
};

const isFailing = pair => pair.security === "blocked" || pair.ejected.length > 0 || (pair.success_percent ?? 100) < 100;
const FILTERS = {failing: isFailing, plaintext: pair => ["plaintext", "partial"].includes(pair.security)};

// Each request makes the nodes read their proxies, so a hidden tab sends none.
function useTraffic(service, poll = true) {
  const visible = useVisible();
  const path = `/traffic${query({services: service, window: `${WINDOW}ms`})}`;
  return useRead(visible ? path : null, change => affects(change, "services", service), visible && poll ? INTERVAL : 0, WINDOW);
}

export function Traffic() {
  const [values, change] = useQuery();
  const {data, error} = useTraffic();
  const search = (values.search || "").trim().toLowerCase();
  // A whole name selects only that service, so that `api` does not also show `api-gateway`.
  const isName = data?.pairs.some(pair => pair.caller === search || pair.callee === search);
  const matches = name => isName ? name === search : name.includes(search);
  const pairs = (data?.pairs || []).filter(pair => matches(pair.caller) || matches(pair.callee))
    .filter(Object.hasOwn(FILTERS, values.show) ? FILTERS[values.show] : () => true);
  const {offset} = pageParams(values);
  return html`
    <${Title} of="Traffic" />
    <div class="filters">
      <${Search} label="Service" value=${values.search} onChange=${text => change({search: text})} />
      <${RadioGroup} name="Show" value=${values.show} choices=${[["", "all"], ["failing", "failing"], ["plaintext", "plaintext"]]}
        onChange=${show => change({show})} />
      <span class="quiet" role="status">${data ? count(pairs.length, "pair") : !error && "Measuring …"}</span>
    </div>
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`<${Problems} problems=${data.problems} />
      <${Graph} pairs=${pairs} />
      <section class="calls"><${Table} label="Calls" rows=${pairs.slice(offset, offset + PAGE_SIZE)} keyOf=${keyOf}
        columns=${[CALLER, CALLEE, ...COLUMNS]} empty=${data.pairs.length ? "No matching calls." : NO_CALLS} />
        <${Pagination} total=${pairs.length} /></section>`}`;
}

const NO_CALLS = html`No calls to show. Name the callers of a service in its <code>allow_from</code>, and set${" "}
  <code>proxy: true</code> on both to measure them.`;

export function ServiceCalls({service}) {
  const {name, proxy} = service;
  const {data, error} = useTraffic(name, Boolean(proxy));
  const pairs = data?.pairs || [];
  const callers = pairs.filter(pair => pair.callee === name);
  const callees = pairs.filter(pair => pair.caller === name && pair.callee !== name);
  // Without a proxy on either side, the tables would have no numbers.
  if (!proxy && pairs.length && pairs.every(pair => pair.security === "plaintext" && pair.calls_per_second === null)) {
    const links = (rows, side) =>
      rows.length > 0 && html`<${Links} kind="service" names=${[...new Set(rows.map(pair => pair[side]))]} />`;
    return html`<${Section} title="Allowed calls">
      <${Facts} of=${[["From", links(callers, "caller")], ["To", links(callees, "callee")]]} />
      <${Problems} problems=${data.problems} /><//>`;
  }
  const section = (title, rows, first) => rows.length > 0 && html`<section class="calls"><h2>${title}</h2>
    <${Table} label=${title} rows=${rows.slice(0, PAGE_SIZE)} keyOf=${keyOf} columns=${[first, ...COLUMNS]} />
    ${rows.length > PAGE_SIZE && html`<p><a href=${`/traffic${query({search: name})}`}>All ${count(rows.length, "pair")}</a></p>`}
  </section>`;
  return html`
    ${section("Callers", callers, CALLER)}
    ${section("Callees", callees, CALLEE)}
    ${data && html`<${Problems} problems=${data.problems} />`}
    ${proxy && html`<${ErrorNotice} error=${error} data=${data} />`}`;
}

function Problems({problems}) {
  const more = problems.length - MAX_PROBLEMS;
  return html`${problems.slice(0, MAX_PROBLEMS).map(text => html`<p key=${text} class="note">${text}</p>`)}
    ${more > 0 && html`<p class="note">${count(more, "more problem")}; <code>warren service traffic</code> lists all.</p>`}`;
}

// ---- table

const keyOf = pair => `${pair.caller} ${pair.callee} ${pair.port} ${pair.protocol}`;
const number = (value, unit = "") => value === null ? ""
  : value.toLocaleString("en", {maximumFractionDigits: value >= 10 ? 0 : value >= 0.1 ? 1 : 2}) + unit;
const percent = value => value === null ? "" : `${value}%`;
const serviceLink = name => html`<a href=${serviceUrl(name)}>${name}</a>`;

const CALLER = ["Caller", pair => serviceLink(pair.caller)];
const CALLEE = ["Callee", pair => serviceLink(pair.callee)];
const COLUMNS = [
  ["Port", pair => pair.port && `${pair.port}/${pair.protocol}`],
  ["Security", pair => html`<${State} of=${SECURITY[pair.security][0]} as=${SECURITY[pair.security][1]} />`],
  ["Calls", pair => number(pair.calls_per_second, "/s")],
  ["Success", pair => pair.success_percent !== null &&
    html`<span class=${pair.success_percent < 100 ? "bad" : ""}>${percent(pair.success_percent)}</span>`],
  ["Retries", pair => number(pair.retries_per_second, "/s")],
  ...["p50", "p95", "p99"].map(name => [name, pair => number(pair[`${name}_ms`], "\u00a0ms")]),
  ["Active", pair => number(pair.active)],
  ["", pair => html`${pair.ejected.length > 0 && html`<span class="why bad">ejected: ${pair.ejected.join(", ")} </span>`}
    ${pair.message && html`<span class="why">${pair.message}</span>`}`],
];

// ---- graph

// Returns one arrow for all ports between two services. It has the total rate, and the worst of the other values.
function arrowsOf(pairs) {
  const groups = new Map();
  for (const pair of pairs.filter(each => each.caller !== each.callee)) {
    const key = `${pair.caller} ${pair.callee}`;
    groups.set(key, [...groups.get(key) || [], pair]);
  }
  return [...groups].map(([key, group]) => {
    const combine = (field, how) => {
      const known = group.map(pair => pair[field]).filter(value => value !== null);
      return known.length ? known.reduce((one, other) => how(one, other)) : null;
    };
    const kinds = Object.keys(SECURITY).filter(kind => group.some(pair => pair.security === kind));
    const security = kinds.length > 1 && kinds[0] === "plaintext" ? "partial" : kinds[0];
    const rate = number(combine("calls_per_second", (one, other) => one + other), "/s");
    const success = combine("success_percent", Math.min), latency = combine("p95_ms", Math.max);
    const ejected = new Set(group.flatMap(pair => pair.ejected)).size;
    const measured = group.some(pair => pair.measured);
    const active = combine("active", (one, other) => one + other);
    const outcome = success !== null ? [`${percent(success)} ok`, number(latency, " ms")] : [active > 0 && `${number(active)} active`];
    const lines = [
      [SECURITY[security][0], rate],
      measured ? outcome : ["not measured"],
      [ejected > 0 && `${ejected} ejected`],
    ].map(parts => parts.filter(Boolean).join(" · ")).filter(Boolean);
    // The label's size does not depend on its text, so that the graph stays still while the numbers change.
    return {key, from: group[0].caller, to: group[0].callee, security, lines, measured,
      failing: group.some(isFailing), label: {width: 128, height: 46}};
  });
}

const shortName = name => name.length > MAX_NAME_LENGTH ? `${name.slice(0, MAX_NAME_LENGTH - 1)}…` : name;
const boxSize = name => ({width: Math.max(72, 8.5 * shortName(name).length + 28), height: 34});

function Graph({pairs}) {
  const [selected, select] = useState(null);
  const all = arrowsOf(pairs);
  if (!all.length) return null;
  const chosen = new Set([...all].sort((one, other) => other.failing - one.failing || other.measured - one.measured)
    .slice(0, MAX_ARROWS));
  const {boxes, routes, width, height} = layout(all.filter(arrow => chosen.has(arrow)), boxSize);
  const margin = 8, size = {width: width + 2 * margin, height: height + 2 * margin};
  const isDimmed = ({from, to}) => boxes.some(box => box.name === selected) && from !== selected && to !== selected;
  return html`
    ${all.length > MAX_ARROWS && html`<p class="note">The graph shows ${MAX_ARROWS} of ${count(all.length, "arrow")}, failing
      ones first. Filter by service to see the others.</p>`}
    <div class="graph" tabindex="0" role="group" aria-label="Service graph">
      <svg ...${size} viewBox=${`${-margin} ${-margin} ${size.width} ${size.height}`}
        style=${{maxWidth: `max(100%, ${MIN_SCALE * size.width}px)`, height: "auto"}}>
        ${routes.map(route => html`<${Arrow} key=${route.arrow.key} dimmed=${isDimmed(route.arrow)} ...${route} />`)}
        ${boxes.map(box => html`<a key=${box.name} href=${serviceUrl(box.name)} aria-label=${box.name}
          onMouseEnter=${() => select(box.name)} onMouseLeave=${() => select(null)}
          onFocus=${() => select(box.name)} onBlur=${() => select(null)}>
          <title>${box.name}</title>
          <rect x=${box.x} y=${box.y - box.height / 2} width=${box.width} height=${box.height} rx="6"></rect>
          <text x=${box.x + box.width / 2} y=${box.y}>${shortName(box.name)}</text></a>`)}
      </svg>
    </div>
    <p class="graph-legend quiet">${Object.entries(SECURITY).reverse().map(([kind, [text]]) => html`
      <span key=${kind}><svg width="30" height="4" class=${`arrow ${kind}`} aria-hidden="true"><path d="M0 2H30"></path></svg>${text}</span>`)}
      <span>Arrows lead from the caller to the callee. The latency is the 95th percentile.</span></p>`;
}

function Arrow({arrow, label, items, dimmed}) {
  const sign = items[0].column < items[1].column ? 1 : -1;
  const entry = each => each.x + (sign > 0 ? 0 : each.width), exit = each => each.x + (sign > 0 ? each.width : 0);
  // An arrow that points left is attached lower, to keep it apart from those that point right.
  const y = each => each.y + (each.name && sign < 0 ? 10 : 0);
  const end = items.at(-1), head = 8 * sign;
  const curves = items.slice(1).map((each, at) => {
    const x = entry(each) - (each === end ? head : 0), middle = (exit(items[at]) + x) / 2;
    return `C${middle} ${y(items[at])} ${middle} ${y(each)} ${x} ${y(each)}${each === end ? "" : `H${exit(each)}`}`;
  });
  const [above, ...below] = arrow.lines, x = label.x + label.width / 2;
  return html`<g class=${`arrow ${arrow.security}${arrow.failing ? " failing" : ""}${dimmed ? " dimmed" : ""}`} role="img"
    aria-label=${`${arrow.from} calls ${arrow.to}: ${arrow.lines.join(" · ")}`}>
    <path d=${`M${exit(items[0])} ${y(items[0])}${curves.join("")}`}></path>
    <polygon points=${`${entry(end)},${y(end)} ${entry(end) - head},${y(end) - 4.5} ${entry(end) - head},${y(end) + 4.5}`}></polygon>
    <text x=${x} y=${label.y - 10}>${above}</text>
    ${below.map((text, at) => html`<text key=${at} x=${x} y=${label.y + 11 + 13 * at}>${text}</text>`)}
  </g>`;
}
