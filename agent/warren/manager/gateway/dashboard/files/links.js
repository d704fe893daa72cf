// The URL of each kind of object, and links to objects.
import {html} from "./preact.js";
import {pathSegment} from "./routing.js";

// The manager writes this table into the page, from views.py.
const VIEWS = JSON.parse(document.getElementById("views").textContent);
// These kinds have no page for one object, so their links search a list.
const LISTS = {certificate: "certificates", peering: "federation", import: "federation", image: "images"};

// Returns the URL of an object, or null if its kind has no page. A custom resource is named KIND/NAME.
export function urlOf(kind, name) {
  if (kind === "custom_resource") return `/custom-resources/${name.split("/").map(pathSegment).join("/")}`;
  if (Object.hasOwn(LISTS, kind)) return `/${LISTS[kind]}?search=${pathSegment(name)}`;
  const plural = `${kind}s`.replace(/ys$/, "ies").replaceAll("_", "-");
  const list = `/${kind === "custom_resource_definition" ? "custom-resources" : plural}/`;
  return VIEWS.some(view => view.path.startsWith(`${list}{`)) ? list + pathSegment(name) : null;
}

export const serviceUrl = name => urlOf("service", name);

export function Link({kind, name, children}) {
  if (!name) return null;
  const url = urlOf(kind, name);
  return url ? html`<a href=${url}>${children || name}</a>` : children || name;
}

// Shows the URL of an application. Only a web address with a single host is a link, because users choose its parts.
export function AppLink({url}) {
  const parsed = URL.canParse(url) && new URL(url);
  const isSafe = parsed && ["http:", "https:"].includes(parsed.protocol) && !parsed.username && !parsed.password &&
    /^[\w.:[\]-]+$/.test(parsed.hostname);
  if (!isSafe) return html`<span class="url">${url}</span>`;
  return html`<a class="url" href=${parsed.href} target="_blank" rel="noopener noreferrer">${url}</a>`;
}

export function Links({kind, names}) {
  if (!names?.length) return null;
  return html`<span class="flow">${names.map(name => html`<${Link} key=${name} kind=${kind} name=${name} />`)}</span>`;
}
