// The kinds of custom resources, the objects of one kind, and the page of one object.
import {html} from "./preact.js";
import {affects, useRead} from "./live.js";
import {pathSegment} from "./routing.js";
import {Time} from "./format.js";
import {Link} from "./links.js";
import {State} from "./parts.js";
import {DetailPage, Facts, ListPage} from "./lists.js";
import {Manifest, YamlSection} from "./manifest.js";
import {ReadSection, Reasons, changesOf, createWith, ownerFacts, useChoice} from "./resource-parts.js";

const CONCERNS = changesOf("custom_resource_definitions", "custom_resources");

export const CustomResourceKinds = () => html`<${ListPage} title="Custom resources" path="/custom-resource-definitions"
  noun="kind" searchLabel="Kind" params=${{stale: true}} concerns=${CONCERNS} columns=${KIND_COLUMNS}
  empty=${createWith("No kinds are defined. To define one, run", "warren crd apply")} />`;

const controllerOf = kind => kind.controlled ? "reports the status, and finishes removals" : "not required";

const KIND_COLUMNS = [
  ["Kind", kind => html`<${Link} kind="custom_resource_definition" name=${kind.name} />`],
  ["Objects", kind => kind.resources],
  ["Controller", controllerOf],
  ["Owner", kind => kind.owner],
];

export function CustomResources({kind}) {
  const [filters, chosen] = useChoice([["unready", "not ready", {ready: false}]]);
  const path = `/custom-resource-definitions/${pathSegment(kind)}`;
  const definition = useRead(`${path}?stale=true`, change => affects(change, "custom_resource_definitions", kind));
  return html`
    <p class="parent"><a href="/custom-resources">Custom resources</a></p>
    <${ListPage} title=${kind} path=${`/custom-resources/${pathSegment(kind)}`} noun="object" searchLabel="Name"
      params=${{stale: true, ...chosen}} concerns=${CONCERNS} filters=${filters} columns=${COLUMNS}
      empty=${createWith("No objects of this kind. To create one, run", "warren custom-resource apply")} />
    ${definition.error?.status !== 404 && html`<${ReadSection} title="Definition" read=${definition}
      show=${found => html`
      <${Facts} of=${[["Controller", controllerOf(found)],
        ...ownerFacts(found.owner, `custom-resource-definition ${kind}`)]} />
      <${Manifest} path=${path} kind="custom_resource_definitions" />`} />`}`;
}

const COLUMNS = [
  ["Name", each => html`<${Link} kind="custom_resource" name=${each.key}>${each.name}<//>`],
  ["State", each => html`${stateOf(each)}<${Reasons} of=${[each.status.message]} />`],
  ["Updated", each => html`<${Time} at=${each.updated_at} />`],
  ["Owner", each => each.owner],
];

// These are the states of `warren custom-resource ls`.
function stateOf({status, ...resource}) {
  if (resource.removing) return html`<${State} of="removing" as="busy" />`;
  if (resource.ready) return html`<${State} of="ready" />`;
  if (status.observed_version === resource.version) return html`<${State} of="not ready" as="bad" />`;
  return html`<${State} of=${resource.controlled || status.observed_version ? "pending" : "stored"} />`;
}

export function CustomResource({kind, name}) {
  const list = `/custom-resources/${pathSegment(kind)}`, path = `${list}/${pathSegment(name)}`;
  return html`<${DetailPage} title=${name} parent=${[list, kind]} path=${`${path}?stale=true`}
    concerns=${change => affects(change, "custom_resources", `${kind}/${name}`)} show=${resource => html`
      <p class="headline">${stateOf(resource)} <span class="why">${resource.status.message}</span></p>
      <${Facts} of=${[
        ["Waits for", isWaiting(resource) &&
          `its controller to ${resource.removing ? "finish the removal" : "see the latest change"}`],
        ["Created", html`<${Time} at=${resource.created_at} />`],
        ["Updated", html`<${Time} at=${resource.updated_at} />`],
        ...ownerFacts(resource.owner, `custom-resource ${resource.key}`),
      ]} />
      ${Object.keys(resource.status.data).length > 0 &&
        html`<${YamlSection} title="Status data" of=${resource.status.data} />`}
      <${Manifest} path=${path} kind="custom_resources" />`} />`;
}

const isWaiting = ({removing, controlled, status, version}) =>
  removing || (controlled && status.observed_version !== version);
