// Shows the result of a dry run, and warns if a tool that manages the object would undo the change.
import {html} from "./preact.js";
import {count} from "./format.js";
import {WithDigests} from "./parts.js";
import {Changes} from "./diff.js";

const ORIGIN = "dashboard";
const OVERRIDING = `${ORIGIN}, overriding `;

// Returns the playbook or job that last changed the object, also if the dashboard has changed it since.
function toolOf(object) {
  const origin = object?.provenance?.origin || "";
  if (origin.startsWith(OVERRIDING)) return origin.slice(OVERRIDING.length);
  return origin === ORIGIN ? "" : origin;
}

// An object records only its last origin. Naming the tool in it keeps the warning for the next change.
export function originFor({object, result}) {
  const tool = result.changes?.length ? toolOf(object) : "";
  return tool ? OVERRIDING + tool.replace(/[^ -~]/g, "?") : ORIGIN;
}

export function OwnerWarning({plan: {object, result}}) {
  const keys = [...new Set((result.changes || []).map(change => change.path.match(/^\w*/)[0]))];
  const text = object && keys.length > 0 && ownerWarning(object, keys);
  return text && html`<${Warning}>${text}<//>`;
}

// The origin is that of the last change, which need not be the owner's. The declared keys need not be in its files:
// Compose declares every key, to reset those that are omitted, and a dropped key stays recorded.
function ownerWarning(object, keys) {
  const {owner, declared_keys: declared = []} = object.provenance || {}, tool = toolOf(object);
  if (!owner) {
    return tool && `${object.name} was configured by ${tool}. If it sets ${keys.join(" or ")}, its next run undoes ` +
      "this change.";
  }
  // Applying `autoscale` also restores the replicas of a service that was scaled to 0.
  const isDeclared = key => declared.includes(key) ||
    (key === "replicas" && object.autoscale && declared.includes("autoscale"));
  const undone = declared.length ? keys.filter(isDeclared) : keys;
  return undone.length > 0 && `${object.name} belongs to ${owner}, whose next deployment can reset ` +
    `${undone.join(", ")}. To keep this change, also make it in the files of ${owner}.`;
}

export function Plan({result, empty = "The leader runs an older release, which cannot plan this action."}) {
  if (!result.changed) return html`<p class="note">Nothing would change.</p>`;
  const all = (result.plan || []).map(parseLine), lines = all.filter(line => line.subject !== "warning");
  const warnings = all.filter(line => !lines.includes(line)).map(line => line.text);
  return html`
    ${[...warnings, ...warningsOf(result, lines)].map(text => html`<${Warning}><${WithDigests} text=${text} /><//>`)}
    ${result.changes?.length > 0 && html`<h3>Changes</h3><${Changes} changes=${result.changes} />`}
    <h3>Plan</h3>
    ${lines.length
      ? html`<ol class="lines" aria-label="Plan">${lines.map(line => html`<${Line} ...${line} />`)}</ol>`
      : html`<p class="quiet">${typeof empty === "function" ? empty(result) : empty}</p>`}`;
}

const Warning = ({children}) => html`<p class="note"><strong>Warning:</strong> ${children}</p>`;

const Line = ({subject, text, isContinued, isHeld}) => html`<li class=${isHeld ? "busy" : ""}>
  ${subject && html`<strong>${subject}</strong> `}<span class=${isContinued ? "continued" : ""}>
    <${WithDigests} text=${text} /></span></li>`;

// The first step that cannot proceed is repeated, because it may be far down in a long plan.
function warningsOf({warnings = [], exposure = [], pinned = [], moving_volumes: volumes = []}, lines) {
  const held = lines.filter(line => line.isHeld);
  const others = held.length > 1 ? ` (and ${count(held.length - 1, "more step")})` : "";
  return [
    ...exposure,
    ...warnings,
    ...pinned.map(({tasks, service, reason}) =>
      `${count(tasks, "task")} of ${service} would stop without a replacement: ${reason}`),
    ...volumes.map(name => `volume ${name} moves to another node`),
    ...held.slice(0, 1).map(({subject, text}) => `${subject} ${text}${others}`),
  ];
}

// The lines are those of `--dry-run`, in which two spaces separate the columns.
function parseLine(line) {
  const columns = line.trim().split(/ {2,}/).map(each => each.replace(/^\+task/, "start").replace(/^-task/, "stop"));
  const isContinued = line.startsWith(" "), subject = columns.length > 1 && !isContinued ? columns.shift() : "";
  return {subject, isContinued, text: columns.join(" · "), isHeld: /^blocked |stays pending| stays on /.test(line)};
}
