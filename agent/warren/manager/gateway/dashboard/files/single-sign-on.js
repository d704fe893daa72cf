// Signs in with an identity provider. The gateway talks to the provider, and this tab keeps the secrets meanwhile.
import {html, useEffect, useState} from "./preact.js";
import {read, write} from "./live.js";

const CALLBACK_PATH = "/login/callback";
const PENDING = "pending-sign-in";

export function ProviderButtons({onError}) {
  const [providers, set] = useState([]);
  useEffect(() => {
    read("/login").then(found => set(found.providers.filter(each => each.client_id)), () => null);
  }, []);
  return providers.map(each => html`<p key=${each.name}><button type="button" class="main"
    onClick=${() => begin(each).catch(error => onError(`${error.message}.`))}>Sign in with ${each.name}</button></p>`);
}

async function begin({name, issuer}) {
  const {url, state, verifier} = await write("POST", "/login/redirect", {provider: name});
  const page = location.origin + location.pathname + location.search;
  sessionStorage.setItem(PENDING, JSON.stringify({provider: name, issuer, state, verifier, page}));
  location.assign(url);
}

// Returns a promise of the session if the provider has sent the browser back, and otherwise null.
// The request comes from this page, so the session cookie can be SameSite=Strict.
export function finishSignIn() {
  if (location.pathname !== CALLBACK_PATH) return null;
  const answer = new URLSearchParams(location.search);
  const pending = JSON.parse(sessionStorage.getItem(PENDING));
  sessionStorage.removeItem(PENDING);
  history.replaceState(null, "", pending?.page ?? "/");
  return redeem(pending, answer);
}

async function redeem(pending, answer) {
  if (!pending || pending.state !== answer.get("state") || pending.issuer !== (answer.get("iss") ?? pending.issuer)) {
    throw new Error("This sign-in was not started in this tab; try again");
  }
  const {provider, verifier} = pending;
  if (!answer.has("code")) {
    throw new Error(`Provider ${provider} refused the sign-in: ${answer.get("error_description") ?? answer.get("error")}`);
  }
  return write("POST", "/login/session", {provider, verifier, code: answer.get("code")});
}
