// The links to a task's terminal. They are apart from the terminal, so that other pages do not load the emulator.
import {html, useContext} from "./preact.js";
import {affects, useRead} from "./live.js";
import {query} from "./routing.js";
import {urlOf} from "./links.js";
import {SessionContext} from "./parts.js";

export const useMayExec = () => useContext(SessionContext).methods.includes("ExecStream");

export function TerminalLink({task, text = "Open a terminal", as}) {
  if (!useMayExec() || task?.state !== "running") return null;
  return html`<a class=${as} href=${`${urlOf("task", task.id)}/terminal`}>${text}</a>`;
}

// Leads to the first running task of a service that is not being replaced.
export function TerminalButton({service}) {
  const params = {service, state: "running", desired: "running", stale: true, limit: 1};
  const path = useMayExec() ? `/tasks${query(params)}` : null;
  const {data} = useRead(path, change => affects(change, "services", service));
  return html`<${TerminalLink} task=${data?.items[0]} text="Terminal" as="button" />`;
}
