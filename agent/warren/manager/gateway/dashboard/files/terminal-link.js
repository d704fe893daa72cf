// The link to a task's terminal. It is apart from the terminal, so that other pages do not load the emulator.
import {html, useContext} from "./preact.js";
import {urlOf} from "./links.js";
import {SessionContext} from "./parts.js";

export const useMayExec = () => useContext(SessionContext).methods.includes("ExecStream");

export function TerminalLink({task}) {
  if (!useMayExec() || task.state !== "running") return null;
  return html`<a href=${`${urlOf("task", task.id)}/terminal`}>Open a terminal</a>`;
}
