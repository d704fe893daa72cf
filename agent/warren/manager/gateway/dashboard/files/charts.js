// The charts of the last hour's usage, for the cluster or for one node, stack, service, task or route.
import {html, useState} from "./preact.js";
import {size} from "./format.js";
import {Section} from "./lists.js";
import {ErrorNotice} from "./parts.js";
import {useUsageHistory} from "./node-loads.js";
import {Chart} from "./chart.js";

const number = value =>
  value.toLocaleString("en", value < 100 ? {maximumSignificantDigits: 3} : {maximumFractionDigits: 0});
const cpus = value => `${number(Number(value.toFixed(3)))} CPU`;
const rate = value => `${number(Number(value.toFixed(2)))}/s`;

// `least` is the lowest top of the axis, so that noise does not look like load. `lines` are metrics with their labels.
const RESOURCE_CHARTS = [
  {title: "CPU", format: cpus, least: 0.01, bounds: "cpus", lines: [["cpus", "Used"]]},
  {title: "Memory", format: size, least: 2 ** 20, isBinary: true, bounds: "memory_bytes",
    lines: [["memory_bytes", "Used"]]},
  {title: "Network", format: value => `${size(value)}/s`, least: 2 ** 10, isBinary: true,
    lines: [["received_bytes_per_second", "Received"], ["sent_bytes_per_second", "Sent"]]},
];
const REQUEST_CHARTS = [
  {title: "Requests", format: rate, least: 1,
    lines: [["ingress_requests_per_second", "Ingress"], ["proxy_requests_per_second", "Service mesh"]]},
  {title: "Errors", format: rate, least: 0.1, isBad: true,
    lines: [["ingress_errors_per_second", "Ingress"], ["proxy_errors_per_second", "Service mesh"]]},
];

export function UsageCharts({node, stack, service, task, route}) {
  const subject = {node, stack, service, task, route};
  return html`<${Section} title="Last hour"><${History} key=${JSON.stringify(subject)} subject=${subject} /><//>`;
}

function History({subject}) {
  const {data, error} = useUsageHistory(subject);
  const [cursor, setCursor] = useState(null);
  if (!data) return html`<${ErrorNotice} error=${error} />`;
  const charts = [...(subject.route ? [] : RESOURCE_CHARTS), ...REQUEST_CHARTS]
    .map(chart => ({...chart, lines: measuredLines(chart, data)}))
    .filter(chart => chart.lines.length);
  const isOfHosts = !(subject.stack || subject.service || subject.task || subject.route);
  return html`
    <${ErrorNotice} error=${error} data=${data} />
    ${data.problems.map(problem => html`<p class="note" key=${problem}>${problem}</p>`)}
    ${charts.length ? html`<div class="charts">${charts.map(chart => html`
      <${Chart} key=${chart.title} chart=${chart} bounds=${data.bounds[chart.bounds]} end=${Date.parse(data.end)}
        step=${1000 * data.step_seconds} cursor=${cursor} onCursor=${setCursor} />`)}</div>`
    : html`<p class="quiet">Nothing was measured in the last hour. Nodes take a sample every 30 seconds.</p>`}
    <p class="quiet chart-sources">
      ${isOfHosts && "Usage includes everything that runs on a host, not only tasks. "}${data.request_sources}
    </p>`;
}

function measuredLines(chart, data) {
  return chart.lines
    .map(([metric, label], position) => ({label, position, values: data.series[metric]}))
    .filter(line => line.values.some(value => value !== null));
}
