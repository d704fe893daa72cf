// Shows manifests and other nested data as YAML.
import {html} from "./preact.js";
import {affects, useRead} from "./live.js";
import {ErrorNotice} from "./parts.js";

const PLAIN = /^[A-Za-z/][\w./@-]*$/;
const KEYWORDS = /^(true|false|null|yes|no|on|off|y|n)$/i;

const isBlock = value => value !== null && typeof value === "object" && Object.keys(value).length > 0;

// JSON is valid YAML, so anything but a plain word is written as JSON.
const scalar = value =>
  typeof value === "string" && PLAIN.test(value) && !KEYWORDS.test(value) ? value : JSON.stringify(value);

function lines(value) {
  if (!isBlock(value)) return [scalar(value)];
  if (Array.isArray(value)) return value.flatMap(item => lines(item).map((line, at) => `${at ? " " : "-"} ${line}`));
  return Object.entries(value).flatMap(([key, item]) =>
    isBlock(item) ? [`${scalar(key)}:`, ...lines(item).map(line => `  ${line}`)] : [`${scalar(key)}: ${scalar(item)}`]);
}

export const toYaml = value => lines(value).join("\n");

// A section that is closed at first.
export const Folded = ({title, children}) =>
  html`<details class="folded"><summary>${title}</summary>${children}</details>`;

export const YamlSection = ({title, of}) => html`<${Folded} title=${title}><pre>${toYaml(of)}</pre><//>`;

// Shows the manifest of the REST object at `path`. `kind` is its name in change events.
export function Manifest({path, kind}) {
  const {data, error} = useRead(`${path}?manifest=true&stale=true`, change => affects(change, kind));
  return html`<${ErrorNotice} error=${error} data=${data} />
    ${data && html`<${YamlSection} title="Manifest" of=${data} />`}`;
}
