// The frame around every page: the menu, the connection status and the router.
import {html, useContext, useEffect, useErrorBoundary, useState} from "./preact.js";
import {STATUS_INTERVAL, affects, useConnection, useRead, useStream, write} from "./live.js";
import {LocationContext, navigate} from "./routing.js";
import {Time} from "./format.js";
import {SessionContext, Title} from "./parts.js";

// The manager writes this table into the page, from views.py.
const VIEWS = JSON.parse(document.getElementById("views").textContent).map(view =>
  ({...view, pattern: new RegExp(`^${view.path.replace(/\{(\w+)\}/g, "(?<$1>[^/]+)")}$`)}));
const SHOWS_ALL = "menu-shows-all";
const modules = new Map();
let focusesHeading = false;

const currentLocation = () => ({path: location.pathname, search: location.search});

function useLocation() {
  const [address, set] = useState(currentLocation());
  useEffect(() => {
    const onPopState = () => set(currentLocation());
    addEventListener("popstate", onPopState);
    return () => removeEventListener("popstate", onPopState);
  }, []);
  return address;
}

// Internal links switch the view. With a modifier key, the browser handles them as usual.
export function followLink(event) {
  const link = event.target.closest?.("a[href]");
  const modified = event.button || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
  if (!link || modified || link.hasAttribute("target") || link.hasAttribute("download")) return;
  const url = new URL(link.getAttribute("href"), location.href);  // A link in an SVG has no URL properties.
  if (url.origin !== location.origin || url.hash) return;
  event.preventDefault();
  const changesPath = url.pathname !== location.pathname;
  navigate(url.pathname + url.search);
  if (changesPath) {
    scrollTo(0, 0);
    focusesHeading = true;
  }
}

export function focusSearch(event) {
  if (event.key !== "/" || event.ctrlKey || event.target.closest("input, textarea, select")) return;
  const search = document.querySelector("[data-search]");
  if (!search) return;
  event.preventDefault();
  search.focus();
}

function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

const viewAt = path => VIEWS.find(each => each.pattern.test(path));
const load = name => import(`./${name}`).then(module => modules.set(name, module));

// Loads the current page's module, so that the first render can show it. `View` reports a failure.
export async function loadCurrentView() {
  const view = viewAt(location.pathname);
  if (view) await load(view.module).catch(() => null);
}

// Returns the module `name` once it is loaded, and the error if loading it failed.
function useModule(name) {
  const [outcome, set] = useState({});
  useEffect(() => {
    if (!modules.has(name)) load(name).then(() => set({}), error => set({error}));
  }, []);
  return [modules.get(name), outcome.error];
}

// An error in one page leaves the menu usable. A page fails to load if the manager was upgraded or is unreachable.
function View({view, path}) {
  const [module, loadError] = useModule(view.module);
  const [renderError] = useErrorBoundary(error => console.error(error));
  useEffect(() => {
    if (!module || !focusesHeading) return;
    focusesHeading = false;
    document.querySelector("h1")?.focus({preventScroll: true});
  }, [module]);
  if (loadError || renderError) {
    return html`<${Title} of="This page cannot be shown" />
      <p class="note bad" role="alert">${(loadError || renderError).message}</p>
      <button type="button" onClick=${() => location.reload()}>Reload</button>`;
  }
  const params = Object.entries(path.match(view.pattern).groups || {}).map(([key, value]) => [key, decode(value)]);
  return module ? html`<${module[view.component]} ...${Object.fromEntries(params)} />` : null;
}

function Router() {
  const {path} = useContext(LocationContext);
  const view = viewAt(path);
  if (view) return html`<${View} key=${path} view=${view} path=${path} />`;
  return html`<${Title} of="Page not found" /><p><a href="/">Overview</a></p>`;
}

// Returns whether the menu lists the pages of unused features too. The browser remembers the choice, if it may.
function useShowsAll() {
  const remember = action => {
    try {
      return action(localStorage);
    } catch {
      return null;
    }
  };
  const [showsAll, set] = useState(() => remember(storage => storage.getItem(SHOWS_ALL)) === "true");
  return [showsAll, value => {
    set(value);
    remember(storage => storage.setItem(SHOWS_ALL, value));
  }];
}

function Menu({isOpen, onFollow}) {
  const {path} = useContext(LocationContext);
  const who = useContext(SessionContext);
  const [showsAll, setShowsAll] = useShowsAll();
  const {data, error} = useRead("/used-features?stale=true", change => affects(change, "used_features"));
  const isActive = to => path === to || (to !== "/" && path.startsWith(`${to}/`));
  // Without an answer, no page must become hard to find.
  const isUsed = view => !view.feature || (data ? data.features.includes(view.feature) : Boolean(error));
  const allowed = VIEWS.filter(view => view.menu && (!view.reads || who.methods.includes(view.reads)));
  const entries = allowed.filter(view => showsAll || isUsed(view) || isActive(view.path));
  const link = view => html`<li key=${view.path}>
    <a href=${view.path} aria-current=${isActive(view.path) ? "page" : null} onClick=${onFollow}>${view.menu}</a></li>`;
  const groups = [...new Set(entries.map(view => view.group))];
  return html`<nav id="menu" class=${isOpen ? "open" : ""} aria-label="Views">${groups.map(group => html`
    <div key=${group}>
      ${group && html`<p aria-hidden="true">${group}</p>`}
      <ul aria-label=${group || null}>${entries.filter(view => view.group === group).map(link)}</ul>
    </div>`)}
    ${data && !allowed.every(isUsed) && html`<button type="button" class="plain"
      onClick=${() => setShowsAll(!showsAll)}>${showsAll ? "Hide unused pages" : "Show all pages"}</button>`}</nav>`;
}

function ConnectionStatus({manager, isPaused}) {
  const connection = useConnection();
  if (isPaused) return html`<span class="quiet">updates paused</span>`;
  if (connection.live) return html`<span class="live" title=${`from ${manager}`}>live</span>`;
  if (connection.first) return html`<span class="quiet">connecting</span>`;
  return html`<span class="live lost">not live</span>`;
}

// Shows a banner when the data on the page may be stale.
function Warnings({manager}) {
  const connection = useConnection();
  const {data} = useRead("/cluster?stale=true", change => affects(change, "cluster"), STATUS_INTERVAL);
  if (!connection.live && !connection.first) {
    return html`<p class="banner" role="alert">The connection to ${manager} was lost at <${Time} at=${connection.since} />.
      The data shown is from that time. Reconnecting.</p>`;
  }
  if (data?.store.engine === "etcd" && (data.store.error || !data.leader)) {
    return html`<p class="banner" role="alert">Changes are not possible: ${data.store.error || "the cluster has no leader"}.
      Tasks keep running. This page shows the last state known to ${manager}.</p>`;
  }
  if (data && !data.leader) {
    return html`<p class="banner" role="alert">The cluster has no leader because it lost quorum. Tasks keep running, but changes
      are not possible. This page shows the last state known to ${manager}.</p>`;
  }
  return null;
}

export function Shell({who, onSignOut}) {
  const address = useLocation();
  const [isMenuOpen, setMenuOpen] = useState(false);
  const isPaused = useStream();
  const signOut = async () => {
    await write("DELETE", "/session").catch(() => null);
    onSignOut("You are signed out.");
  };
  return html`<${LocationContext.Provider} value=${address}><${SessionContext.Provider} value=${who}>
    <a class="skip" href="#main">Skip to content</a>
    <header>
      <button type="button" class="menu-button" aria-controls="menu" aria-expanded=${isMenuOpen}
        onClick=${() => setMenuOpen(!isMenuOpen)}>Menu</button>
      <strong><a href="/">${who.cluster}</a></strong>
      <span class="who"><${ConnectionStatus} manager=${who.manager} isPaused=${isPaused} />
        <span class="name">${who.name}</span>
        <button type="button" class="plain" onClick=${signOut}>Sign out</button></span>
    </header>
    <${Warnings} manager=${who.manager} />
    <div class="columns">
      <${Menu} isOpen=${isMenuOpen} onFollow=${() => setMenuOpen(false)} />
      <main id="main" tabindex="-1"><${Router} /></main>
    </div>
  <//><//>`;
}
