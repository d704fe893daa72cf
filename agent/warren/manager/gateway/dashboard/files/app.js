// The entry point: signs the user in, and then shows the shell.
import {html, render, useLayoutEffect, useRef, useState} from "./preact.js";
import {onSignedOut, read, write} from "./live.js";
import {Title} from "./parts.js";
import {ProviderButtons, finishSignIn} from "./single-sign-on.js";
import {Shell, focusSearch, followLink, loadCurrentView} from "./shell.js";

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
    <${ProviderButtons} onError=${setMessage} />
    <p>On a host that has access to the cluster, run <code>warren ui</code> to open this page and sign in.</p>
    <p>Or paste a token. <code>warren token create --role viewer</code> creates a read-only one.</p>
    <form onSubmit=${signIn}>
      <label><span>Token</span><input ref=${ref} type="password" autocomplete="off" required=${true} /></label>
      <button class="main">Sign in</button>
    </form>
  </main>`;
}

function App() {
  const [who, set] = useState(null);
  const [reason, setReason] = useState(null);
  const signedOut = message => {
    set(null);
    setReason(message || "You are signed out.");
  };
  useLayoutEffect(() => {  // An ordinary effect would delay the first request by a frame.
    const fromProvider = finishSignIn();
    const hasCode = fromProvider || location.hash.startsWith("#code=");
    Promise.all([fromProvider || startSession(), loadCurrentView()]).then(([session]) => set(session),
      error => setReason(error.status === 401 && !hasCode ? "" : `${error.message}.`));
    return onSignedOut(signedOut);
  }, []);
  if (who) return html`<${Shell} who=${who} onSignOut=${signedOut} />`;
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
