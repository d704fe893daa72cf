// Buttons that change the cluster. Each opens a dialog that shows the server's plan and asks for confirmation.
import {html, useContext, useEffect, useRef, useState} from "./preact.js";
import {SessionContext} from "./parts.js";
import {ActionDialog} from "./action-dialog.js";

// Explains why a page has no buttons to a user whose role may not call the API method.
export function ReadOnlyNotice({method}) {
  const who = useContext(SessionContext);
  if (who.methods.includes(method)) return null;
  return html`<p class="quiet">Read-only access: ${who.name} has the role ${who.roles.join(", ")}.</p>`;
}

// Shows the actions that the user's role allows, and skips false entries. `quiet` omits the read-only notice.
// `children` precede the buttons.
//
// An action has these properties:
//   text, title, description, done   the button, the dialog's heading and introduction, and the message on success
//   method                           the API method, which decides who sees the button
//   verb, path, body                 the request, by default a POST. Without a path, the dialog only explains.
//   input                            a number that the user enters: {name, label, value}
//   option                           a checkbox, with the effect of each state: {name, label, on, off}
//   object                           the path of the object, whose owner the dialog warns about
//   versioned                        true to send the object's version as expected_version
//   emptyPlan                        the text for a plan without lines, or a function of the result that returns it
//   variant                          the button's class: main or danger
export function Actions({actions, quiet = false, children}) {
  const who = useContext(SessionContext);
  const [opened, setOpened] = useState(null);  // Live updates must not change the action that is being confirmed.
  const [status, setStatus] = useState(null);
  const message = useRef(), opener = useRef();
  useEffect(() => {
    // An action often removes its own button, which would send the focus to the top of the page.
    if (opened || !opener.current || opener.current.isConnected) return;
    opener.current = null;
    if (document.activeElement === document.body) message.current?.focus();
  });
  const offered = actions.filter(Boolean), allowed = offered.filter(each => who.methods.includes(each.method));
  if (!allowed.length && !opened && !status) {
    return !quiet && offered.length > 0 && html`<${ReadOnlyNotice} method=${offered[0].method} />`;
  }
  const open = (event, action) => {
    opener.current = event.currentTarget;
    setStatus(null);
    setOpened(action);
  };
  return html`<div class="actions">
    ${children}
    ${allowed.map(action => html`<button key=${action.text} type="button" class=${action.variant || ""}
      aria-haspopup="dialog" onClick=${event => open(event, action)}>${action.text}</button>`)}
    <span key="status" ref=${message} role="status" tabindex="-1" class=${status?.bad ? "bad" : ""}>
      ${status?.text}</span>
    ${opened && html`<${ActionDialog} key="dialog" action=${opened} onResult=${setStatus}
      onClose=${() => setOpened(null)} />`}
  </div>`;
}
