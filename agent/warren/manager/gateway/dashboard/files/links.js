// The URL of each kind of object, and links to objects.
import {html} from "./preact.js";
import {pathSegment} from "./routing.js";

const COLLECTIONS = {
  service: "services", job: "jobs", task: "tasks", stack: "stacks", node: "nodes", route: "routes", volume: "volumes",
  secret: "secrets", config: "configs", admission_policy: "admission-policies", ranking: "rankings",
  custom_resource_definition: "custom-resources",
};
// These kinds have no page for one object, so their links search a list.
const LISTS = {certificate: "certificates", peering: "federation", import: "federation", image: "images"};

// Returns the URL of an object, or null if its kind has no page. A custom resource is named KIND/NAME.
export function urlOf(kind, name) {
  if (kind === "custom_resource") return `/custom-resources/${name.split("/").map(pathSegment).join("/")}`;
  if (Object.hasOwn(LISTS, kind)) return `/${LISTS[kind]}?search=${pathSegment(name)}`;
  return Object.hasOwn(COLLECTIONS, kind) ? `/${COLLECTIONS[kind]}/${pathSegment(name)}` : null;
}

export const serviceUrl = name => urlOf("service", name);

export function Link({kind, name, children}) {
  if (!name) return null;
  const url = urlOf(kind, name);
  return url ? html`<a href=${url}>${children || name}</a>` : children || name;
}

export function Links({kind, names}) {
  if (!names?.length) return null;
  return html`<span class="flow">${names.map(name => html`<${Link} key=${name} kind=${kind} name=${name} />`)}</span>`;
}
