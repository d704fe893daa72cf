// Shows the result of a dry run, and warns if a tool that manages the object would undo the change.
import {html} from "./preact.js";
import {count} from "./format.js";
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
  return text && html`<p class="note"><strong>Warning:</strong> ${text}</p>`;
}

function ownerWarning(object, keys) {
  const {owner, declared_keys: declared = []} = object.provenance || {}, tool = toolOf(object);
  const ifSet = `If it sets ${keys.join(" or ")}, its next run undoes this change.`;
  if (!owner) return tool && `${object.name} was configured by ${tool}. ${ifSet}`;
  const belongs = `${object.name} belongs to ${owner}${tool && `, which was applied by ${tool}`}.`;
  if (!declared.length) return `${belongs} ${ifSet}`;
  // Applying `autoscale` also restores the replicas of a service that was scaled to 0.
  const undone = declared.filter(key => keys.includes(key === "autoscale" ? "replicas" : key));
  return undone.length > 0 &&
    `${belongs} Its next run undoes this change, because it declares ${undone.join(", ")}. Change its files too.`;
}

export function Plan({result, empty = "The leader runs an older release, which cannot plan this action."}) {
  if (!result.changed) return html`<p class="note">Nothing would change.</p>`;
  const lines = (result.plan || []).map(parseLine), held = lines.filter(line => line.isHeld).length;
  return html`
    ${warningsOf(result).map(text => html`<p key=${text} class="note"><strong>Warning:</strong> ${text}</p>`)}
    ${held > 0 && html`<p class="note"><strong>Warning:</strong> ${count(held, "step")} of the plan would have to
      ${" "}wait, for the ${held > 1 ? "reasons" : "reason"} shown below.</p>`}
    ${result.changes?.length > 0 && html`<h3>Changes</h3><${Changes} changes=${result.changes} />`}
    <h3>Plan</h3>
    ${lines.length ? html`<ol class="lines" aria-label="Plan" tabindex="0">${lines.map(line => html`
      <li class=${line.isHeld ? "busy" : ""}>${line.subject && html`<strong>${line.subject}</strong>`}
        ${" "}<span class=${line.isContinued ? "continued" : ""}>${line.text}</span></li>`)}</ol>`
      : html`<p class="quiet">${empty}</p>`}`;
}

function warningsOf({warnings = [], pinned = [], moving_volumes: volumes = []}) {
  return [
    ...warnings,
    ...pinned.map(each => `${count(each.tasks, "task")} of ${each.service} would stop without a replacement: ${each.reason}`),
    ...volumes.map(name => `volume ${name} moves to another node`),
  ];
}

// The lines are those of `--dry-run`, in which two spaces separate the columns.
function parseLine(line) {
  const columns = line.trim().split(/ {2,}/).map(each => each.replace(/^\+task/, "start").replace(/^-task/, "stop"));
  const isContinued = line.startsWith(" "), subject = columns.length > 1 && !isContinued ? columns.shift() : "";
  return {subject, isContinued, text: columns.join(" · "), isHeld: /^blocked |stays pending| stays on /.test(line)};
}
