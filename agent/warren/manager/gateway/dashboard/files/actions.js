// Buttons that change the cluster after a confirmation.
import {html, useContext, useEffect, useRef, useState} from "./preact.js";
import {write} from "./live.js";
import {SessionContext} from "./parts.js";

// A deployer can change workloads, but not nodes.
const canWrite = (who, nodes) => who.roles.some(role => role === "operator" || role === "manager" || (role === "deployer" && !nodes));

export function ReadOnlyNotice({nodes = false}) {
  const who = useContext(SessionContext);
  if (canWrite(who, nodes)) return null;
  return html`<p class="quiet">Read-only access: ${who.name} has the role ${who.roles.join(", ")}.</p>`;
}

// Renders buttons that ask for confirmation. Each action has a label, a description and a request.
// `quiet` omits the read-only notice, for pages that already show it. `nodes` marks actions on nodes.
export function Actions({actions, quiet = false, nodes = false}) {
  const who = useContext(SessionContext);
  const [pending, setPending] = useState(null);
  const [status, setStatus] = useState(null);
  if (!canWrite(who, nodes)) return quiet ? null : html`<${ReadOnlyNotice} nodes=${nodes} />`;
  const execute = async action => {
    setPending(null);
    setStatus({text: `${action.text} …`});
    try {
      await write("POST", action.path, action.body);
      setStatus({text: action.done});
    } catch (error) {
      setStatus({text: `Failed: ${error.message}.`, bad: true});
    }
  };
  return html`<div class="actions">
    ${actions.map(action => html`<button key=${action.text} type="button" class=${action.variant || ""}
      onClick=${() => setPending(action)}>${action.text}</button>`)}
    <span role="status" class=${status?.bad ? "bad" : ""}>${status?.text}</span>
    ${pending && html`<${ConfirmDialog} action=${pending} onYes=${() => execute(pending)} onNo=${() => setPending(null)} />`}
  </div>`;
}

function ConfirmDialog({action, onYes, onNo}) {
  const ref = useRef();
  useEffect(() => ref.current.showModal(), []);
  return html`<dialog ref=${ref} aria-labelledby="question" onClose=${onNo}>
    <h2 id="question">${action.text}?</h2>
    <p>${action.description}</p>
    <div class="actions">
      <button type="button" class=${action.variant || ""} onClick=${onYes}>${action.text}</button>
      <button type="button" onClick=${() => ref.current.close()}>Cancel</button>
    </div>
  </dialog>`;
}
