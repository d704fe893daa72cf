// The page with a terminal into a task. Nothing runs until the user connects, so a link cannot start a command.
import {html, useEffect, useRef, useState} from "./preact.js";
import {affects, pauseStream, useRead} from "./live.js";
import {pathSegment} from "./routing.js";
import {Link} from "./links.js";
import {ErrorNotice, Title} from "./parts.js";
import {TerminalPane} from "./terminal-pane.js";
import {useMayExec} from "./terminal-link.js";
import {Session} from "./terminal-session.js";

const MISSING_PROGRAM = /not in its PATH/;  // This is part of the worker's message.

export function Terminal({id}) {
  const {data: task, error} = useRead(`/tasks/${pathSegment(id)}?stale=true`, change => affects(change, "services"));
  const mayExec = useMayExec();
  return html`
    <p class="parent"><${Link} kind="task" name=${id}>${task?.name || "Task"}<//></p>
    <${Title} of=${task ? `Terminal in ${task.name}` : "Terminal"} />
    <${ErrorNotice} error=${error} data=${task} />
    ${!mayExec && html`<p class="note bad" role="alert">Not allowed: a terminal requires the role operator, or
      ${" "}deployer limited to stacks.</p>`}
    ${mayExec && task && html`<${Console} task=${task} />`}`;
}

function Console({task}) {
  const pane = useRef(), session = useRef();
  const [status, setStatus] = useState({text: "Not connected."});
  const [warning, setWarning] = useState("");
  useEffect(() => () => session.current?.close(), []);
  useEffect(() => status.isOpen ? guardOpenTerminal() : undefined, [status.isOpen]);
  const connect = async options => {
    setStatus({text: "Connecting …", isOpen: true});
    pane.current.begin();
    session.current = new Session({
      started: () => setStatus({text: `Connected to ${task.name} on ${task.node}.`, isOpen: true}),
      output: bytes => pane.current?.write(bytes),
      warning: setWarning,
    });
    const ended = await session.current.run(task.id, {...options, ...pane.current.size})
      .then(exitStatus, error => failureStatus(error, options));
    session.current = null;
    setStatus({...ended, hasEnded: true});
    setWarning("");
    if (document.activeElement.closest(".terminal")) document.querySelector("h1").focus();
  };
  const submit = event => {
    event.preventDefault();
    const {command, ...rest} = Object.fromEntries(new FormData(event.target));
    const words = splitWords(command ?? "");
    if (session.current) session.current.close();
    else if (words) connect({...rest, command: words});
    else setStatus({text: "The command has an unmatched quote.", isBad: true});
  };
  return html`
    <form class="filters connect" onSubmit=${submit}>
      <${Options} task=${task} disabled=${Boolean(status.isOpen)} />
      <button class=${status.isOpen ? "" : "main"}>${buttonText(status)}</button>
    </form>
    ${task.state !== "running" && !status.isOpen && html`<p class="note">This task is not running. Choose another task
      of <${Link} kind="service" name=${task.service} />.</p>`}
    <p role="status" class=${status.isBad ? "note bad" : "quiet"}>
      ${status.text} ${warning && html`<b>${warning}</b>`}</p>
    <${TerminalPane} ref=${pane} onInput=${text => session.current?.type(text)}
      onReply=${text => session.current?.reply(text)} onResize=${size => session.current?.resize(size)} />
    <p id="terminal-help" class="quiet"><kbd>Shift+Tab</kbd> leaves the terminal. <kbd>Ctrl+C</kbd> copies if text is
      selected, and <kbd>Ctrl+V</kbd> pastes. Leaving this page ends the command.</p>`;
}

function Options({task, disabled}) {
  const sidecars = (task.template.sidecars ?? []).map(each => each.name);
  const field = (label, name, placeholder) => html`<label class=${name}><span>${label}</span>
    <input name=${name} placeholder=${placeholder} disabled=${disabled} autocomplete="off" autocapitalize="off"
      spellcheck=${false} /></label>`;
  return html`
    ${sidecars.length > 0 && html`<label><span>Container</span><select name="container" disabled=${disabled}>
      <option value="">${task.service}</option>
      ${sidecars.map(name => html`<option key=${name} value=${name}>${name} (sidecar)</option>`)}</select></label>`}
    ${field("Command", "command", "bash or sh")}
    ${field("User", "user", "default")}`;
}

function buttonText({isOpen, hasEnded}) {
  if (isOpen) return "Disconnect";
  return hasEnded ? "Reconnect" : "Connect";
}

const exitStatus = code => ({text: code === null ? "Disconnected." : `The command exited with code ${code}.`});

function failureStatus({message}, {command}) {
  if (command.length || !MISSING_PROGRAM.test(message)) return {text: `The terminal ended: ${message}.`, isBad: true};
  const text = "This container has no shell, as is usual for distroless and scratch images. Enter a program that the " +
    "image has as the command, or add a sidecar with a shell.";
  return {text, isBad: true};
}

// Splits at spaces outside of quotes, and expands nothing. Returns null if a quote is not closed.
function splitWords(text) {
  const word = /(?:"[^"]*"|'[^']*'|[^\s"'])+/g;
  if (text.replace(word, "").trim()) return null;
  return (text.match(word) ?? []).map(each => each.replace(/"([^"]*)"|'([^']*)'/g, "$1$2"));
}

// Frees the connection of the event stream, and asks before Ctrl-W, which erases a word in a shell, closes the tab.
function guardOpenTerminal() {
  const ask = event => event.preventDefault(), resumeStream = pauseStream();
  addEventListener("beforeunload", ask);
  return () => {
    removeEventListener("beforeunload", ask);
    resumeStream();
  };
}
