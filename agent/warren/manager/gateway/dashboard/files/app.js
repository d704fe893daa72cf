// The application shell: the session, the router and the connection status.
import {html, render, useContext, useEffect, useRef, useState} from "./preact.js";
import {STATUS_INTERVAL, write, onSignedOut, read, affects, useConnection, useRead, useStream} from "./live.js";
import {LocationContext, Time, Title, SessionContext, navigate} from "./parts.js";
import {Overview} from "./overview.js";
import {Services} from "./services.js";
import {Service} from "./service.js";
import {Rollout} from "./rollout.js";
import {Traffic} from "./traffic.js";
import {Federation} from "./federation.js";
import {Nodes} from "./nodes.js";
import {EventsView} from "./events.js";
import {Logs} from "./logs.js";

const VIEWS = [
  [/^\/$/, Overview],
  [/^\/services$/, Services],
  [/^\/services\/([^/]+)$/, Service],
  [/^\/services\/([^/]+)\/rollout$/, Rollout],
  [/^\/traffic$/, Traffic],
  [/^\/federation$/, Federation],
  [/^\/nodes$/, Nodes],
  [/^\/events$/, EventsView],
  [/^\/logs$/, Logs],
];
const MENU = [["/", "Overview"], ["/services", "Services"], ["/traffic", "Traffic"], ["/nodes", "Nodes"],
  ["/federation", "Federation"], ["/events", "Events"], ["/logs", "Logs"]];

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
function followLink(event) {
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
    setTimeout(() => document.querySelector("h1")?.focus({preventScroll: true}));
  }
}

function focusSearch(event) {
  if (event.key !== "/" || event.ctrlKey || event.target.closest("input, textarea, select")) return;
  const search = document.querySelector("[data-search]");
  if (!search) return;
  event.preventDefault();
  search.focus();
}

function View() {
  const {path} = useContext(LocationContext);
  for (const [pattern, ViewComponent] of VIEWS) {
    const match = path.match(pattern);
    if (match) return html`<${ViewComponent} key=${path} name=${match[1] && decodeURIComponent(match[1])} />`;
  }
  return html`<${Title} of="Page not found" /><p><a href="/">Overview</a></p>`;
}

function ConnectionStatus({manager}) {
  const connection = useConnection();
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

function SignIn({reason, onSignedIn}) {
  const ref = useRef();
  const [message, setMessage] = useState(reason);
  const signIn = async event => {
    event.preventDefault();
    try {
      onSignedIn(await write("POST", "/session", {token: ref.current.value.trim()}));
    } catch (error) {
      setMessage(error.message);
    }
  };
  return html`<main class="sign-in">
    <${Title} of="Sign in" />
    ${message && html`<p class="note" role="alert">${message}</p>`}
    <p>On a host that has access to the cluster, run <code>warren ui</code> to open this page and sign in.</p>
    <p>Or paste a token. <code>warren token create --role viewer</code> creates a read-only one.</p>
    <form onSubmit=${signIn}>
      <label><span>Token</span><input ref=${ref} type="password" autocomplete="off" required=${true} /></label>
      <button class="main">Sign in</button>
    </form>
  </main>`;
}

function Layout({who, onSignOut}) {
  const address = useLocation();
  useStream();
  const signOut = async () => {
    await write("DELETE", "/session").catch(() => null);
    onSignOut("You are signed out.");
  };
  const isActive = to => address.path === to || (to !== "/" && address.path.startsWith(`${to}/`));
  return html`<${LocationContext.Provider} value=${address}><${SessionContext.Provider} value=${who}>
    <a class="skip" href="#main">Skip to content</a>
    <header>
      <strong><a href="/">${who.cluster}</a></strong>
      <nav aria-label="Views">${MENU.map(([to, text]) => html`
        <a key=${to} href=${to} aria-current=${isActive(to) ? "page" : null}>${text}</a>`)}</nav>
      <span class="who"><${ConnectionStatus} manager=${who.manager} /> <span class="name">${who.name}</span>
        <button type="button" class="plain" onClick=${signOut}>Sign out</button></span>
    </header>
    <${Warnings} manager=${who.manager} />
    <main id="main"><${View} /></main>
  <//><//>`;
}

function App() {
  const [who, set] = useState(null);
  const [reason, setReason] = useState(null);
  const signedOut = message => {
    set(null);
    setReason(message || "You are signed out.");
  };
  useEffect(() => {
    const hasCode = location.hash.startsWith("#code=");
    startSession().then(set, error => setReason(error.status === 401 && !hasCode ? "" : `${error.message}.`));
    return onSignedOut(signedOut);
  }, []);
  if (who) return html`<${Layout} who=${who} onSignOut=${signedOut} />`;
  if (reason === null) return null;
  return html`<${SignIn} key=${reason} reason=${reason} onSignedIn=${set} />`;
}

// `warren ui` opens the page with a one-time code in the URL fragment.
async function startSession() {
  const code = new URLSearchParams(location.hash.slice(1)).get("code");
  if (!code) return read("/session");
  history.replaceState(null, "", location.pathname + location.search);
  return write("POST", "/session", {code});
}

document.addEventListener("click", followLink);
document.addEventListener("keydown", focusSearch);
const root = document.getElementById("app");
root.textContent = "";
render(html`<${App} />`, root);
