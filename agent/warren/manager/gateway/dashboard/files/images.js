// The pushed images, and the images in the cache of one node.
import {html, useContext} from "./preact.js";
import {STATUS_INTERVAL, useRead} from "./live.js";
import {query, useQuery} from "./routing.js";
import {Time, count, size} from "./format.js";
import {Link, Links} from "./links.js";
import {ErrorNotice, ImageName, SessionContext, State, shortDigest} from "./parts.js";
import {ListPage, Section, Table} from "./lists.js";
import {Notes, Reasons, changesOf, createWith, distance, quiet} from "./resource-parts.js";

const namesOf = (names, digest) =>
  (names.length ? names : [shortDigest(digest)]).map(name => html`<div><${ImageName} of=${name} /></div>`);

export const Images = () => html`
  <${ListPage} title="Images" path="/pushed-images" noun="pushed image" searchLabel="Name or digest"
    params=${{stale: true}}
    concerns=${changesOf("services", "nodes")} interval=${STATUS_INTERVAL} columns=${PUSHED_COLUMNS}
      keyOf=${each => each.image.digest}
    empty=${createWith("No pushed images. To run an image without a registry, use", "warren image push IMAGE")} />
  ${useContext(SessionContext).methods.includes("ListImages") && html`<${CachedImages} />`}`;

const PUSHED_COLUMNS = [
  ["Pushed image", ({image}) => namesOf(image.names, image.digest)],
  ["State", each => html`${stateOf(each)}<${Reasons} of=${[each.problem]} />`],
  ["Copies on", each => html`<${Links} kind="node" names=${each.nodes} />`],
  ["Used by", each => each.used_by.length ? each.used_by.map(userOf) : quiet("unused")],
  ["Size", ({image}) => html`${size(image.size)} ${quiet(image.architectures.join(", "))}`],
  ["Pushed", ({image}) => html`<${Time} at=${image.pushed_at} />`],
];

function stateOf({image, problem}) {
  if (image.removing) return html`<${State} of="removing" as="busy" />`;
  return problem ? html`<${State} of="too few copies" as="bad" />` : html`<${State} of="ready" />`;
}

function userOf(text) {
  const service = text.match(/^(?:service|revision \d+ of) (\S+)$/)?.[1];
  return html`<div>${service ? html`<${Link} kind="service" name=${service}>${text}<//>` : text}</div>`;
}

// Only one node is asked at a time, so that the page costs the same in a large cluster.
function CachedImages() {
  const [values, change] = useQuery();
  const {manager} = useContext(SessionContext);
  const node = values.node || manager;
  const nodes = useRead("/nodes?stale=true&limit=1000", () => false).data?.items.map(each => each.name) || [];
  const {data, error, again} = useRead(`/images${query({nodes: node})}`, () => false);
  const cache = !again && !error && data?.items[0];
  return html`<${Section} title="Cached on a node">
    <div class="filters">
      <label><span>Node</span><select value=${node}
        onChange=${event => change({node: event.target.value, page: values.page})}>
        ${[...new Set([...nodes, node])].map(name => html`<option key=${name} value=${name}>${name}</option>`)}
      </select></label>
      ${cache?.disk?.total_bytes > 0 && quiet(summaryOf(cache))}
    </div>
    <${ErrorNotice} error=${!again && error} />
    ${cache && html`<${Cache} cache=${cache} search=${(values.search || "").toLowerCase()} />`}
  <//>`;
}

const summaryOf = ({images, disk}) =>
  `${count(images.length, "image")}, ${size(disk.available_bytes)} of ${size(disk.total_bytes)} free`;

function Cache({cache, search}) {
  if (cache.trouble) return html`<${Notes} of=${[`${cache.node}: ${cache.trouble}`]} />`;
  const rows = cache.images.filter(image =>
    [image.id, ...image.names].some(name => name.toLowerCase().includes(search)));
  return html`<${Table} label="Cached images" rows=${rows} columns=${CACHED_COLUMNS} keyOf=${image => image.id}
    empty=${search ? "No matching images." : "This node has no images."} />`;
}

function tagsOf({names}) {
  const tags = names.filter(name => !name.includes("sha256:"));
  return tags.length ? tags : names;
}

const CACHED_COLUMNS = [
  ["Image", image => namesOf(tagsOf(image), image.id)],
  ["Size", image => size(image.size_bytes)],
  ["Last used", image => distance(image.last_used)],
  ["Kept for", image => image.kept_for || quiet("can be pruned")],
];
