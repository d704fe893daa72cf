// The lists and pages of secrets and configs. No response of the API contains the value of a secret.
import {html} from "./preact.js";
import {affects, useRead} from "./live.js";
import {pathSegment} from "./routing.js";
import {Time, size} from "./format.js";
import {Link, Links} from "./links.js";
import {ErrorNotice, State} from "./parts.js";
import {DetailPage, Facts, ListPage, Section, Table} from "./lists.js";
import {Manifest, YamlSection} from "./manifest.js";
import {Reasons, changesOf, createWith, distance, labelsFact, ownerFacts, quiet} from "./resource-parts.js";

const CHARACTERS_SHOWN = 32_768;
const IMPORT_CLASSES = {current: "good", pending: "busy", failing: "bad", unavailable: "bad"};
const TITLES = {secret: "Secrets", config: "Configs"};

export const Secrets = () => html`<${FileList} kind="secret" />`;
export const Configs = () => html`<${FileList} kind="config" />`;

function FileList({kind}) {
  const columns = [
    ["Name", file => html`<${Link} kind=${kind} name=${file.name} />`],
    ["Version", versionOf],
    ["Updated", file => html`<${Time} at=${file.updated_at} />`],
    ["Used by", file => html`<${Users} names=${file.services} />`],
    ["Peers", peersOf],
    ["Owner", file => file.owner],
  ];
  return html`<${ListPage} title=${TITLES[kind]} path=${`/${kind}s`} noun=${kind} searchLabel="Name"
    params=${{stale: true}}
    concerns=${changesOf(`${kind}s`, "services", "routes", "peerings")} columns=${columns}
    empty=${createWith(`No ${kind}s yet. To create one, run`, `warren ${kind} create NAME --from-file FILE`)} />`;
}

const versionOf = file => file.version || quiet("none yet");

// A user is the name of a service, or a standalone route in the form "route www".
function Users({names}) {
  if (!names.length) return quiet("unused");
  return html`<span class="flow">${names.map(text => {
    const [name, kind = "service"] = text.split(" ").reverse();
    return html`<${Link} key=${text} kind=${kind} name=${name}>${text}<//>`;
  })}</span>`;
}

const ImportState = ({of: {state, message}}) => html`<${State} of=${state} as=${IMPORT_CLASSES[state]} />
  ${state !== "current" && html`<${Reasons} of=${[message]} />`}`;

function peersOf(file) {
  if (file.import) return html`from <${Link} kind="peering" name=${file.from} /> <${ImportState} of=${file.import} />`;
  return file.export_to.length > 0 &&
    html`<span class="flow">exported to <${Links} kind="peering" names=${file.export_to} /></span>`;
}

export const Secret = ({name}) => html`<${FilePage} kind="secret" name=${name} more=${(secret, path) => html`
  <p class="quiet">Warren never shows the value of a secret.</p>
  <${Versions} file=${secret} more=${[["Size", version => size(version.size)]]} />
  <${Manifest} path=${path} kind="secrets" />`} />`;

export const Config = ({name}) => html`<${FilePage} kind="config" name=${name}
  more=${(config, path) => html`<${ConfigParts} config=${config} path=${path} />`} />`;

function FilePage({kind, name, more}) {
  const path = `/${kind}s/${pathSegment(name)}`;
  const concerns = change => affects(change, `${kind}s`, name) || changesOf("services", "routes", "peerings")(change);
  return html`<${DetailPage} title=${name} parent=${[`/${kind}s`, TITLES[kind]]} path=${`${path}?stale=true`}
    concerns=${concerns} show=${file => html`
      <${Facts} of=${[
        ["Version", versionOf(file)],
        ["Updated", html`<${Time} at=${file.updated_at} />`],
        ["Used by", html`<${Users} names=${file.services} />`],
        ["Peers", peersOf(file)],
        ["Next version", distance(file.import?.due_at)],
        labelsFact(file),
        ...ownerFacts(file.owner, `${kind} ${name}`),
      ]} />
      ${more(file, path)}`} />`;
}

function Versions({file, more = []}) {
  const columns = [
    ["Version", ({version}) => html`${version}${version === file.version && quiet(" current")}`],
    ["Created", version => html`<${Time} at=${version.created_at} />`],
    ...more,
    ["Needed by", version => html`<${Users} names=${version.services} />`],
  ];
  return html`<${Section} title="Versions"><${Table} label="Versions" rows=${file.versions.toReversed()}
    columns=${columns}
    keyOf=${each => each.version} empty="No version has arrived yet." /><//>`;
}

function ConfigParts({config, path}) {
  // Only the manifest has the exact bytes of a binary config. That of an imported config has no content.
  const {data, error} = useRead(`${path}?manifest=true&stale=true`, change => affects(change, "configs", config.name));
  const {content, content_base64: encoded, ...manifest} = data || {};
  return html`
    <${ErrorNotice} error=${error} data=${data} />
    ${data && config.version > 0 && html`<${Section} title="Content">
      <${Content} name=${config.name} text=${content ?? config.data} encoded=${encoded}
        isExact=${!config.import} /><//>`}
    <${Versions} file=${config} />
    ${data && html`<${YamlSection} title="Manifest, without the content" of=${manifest} />`}`;
}

function Content({name, text, encoded, isExact}) {
  const isBinary = Boolean(encoded) || (!isExact && /[\0\uFFFD]/.test(text));
  if (isBinary && !encoded) return html`<p class="quiet">The content is binary.</p>`;
  if (!text) return html`<p class="quiet">The content is empty.</p>`;
  const file = new Blob([encoded ? Uint8Array.from(atob(encoded), each => each.charCodeAt(0)) : text]);
  const isCut = !isBinary && text.length > CHARACTERS_SHOWN;
  return html`
    <div class="actions">
      <button type="button" onClick=${() => download(file, name)}>Download</button>
      <span class="quiet">${size(file.size)}${isBinary && " of binary data"}
        ${isCut && ", of which only the start is shown"}</span>
    </div>
    ${!isBinary && html`<pre class="content" tabindex="0" role="region"
      aria-label="Content">${text.slice(0, CHARACTERS_SHOWN)}</pre>`}`;
}

function download(file, name) {
  const link = Object.assign(document.createElement("a"), {href: URL.createObjectURL(file), download: name});
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 1000);
}
