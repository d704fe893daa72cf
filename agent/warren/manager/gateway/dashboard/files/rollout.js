// The rollout view: what changes, the traffic split, the remaining steps, and what the rollout is waiting for.
import {html} from "./preact.js";
import {affects, useRead} from "./live.js";
import {Time} from "./format.js";
import {Link, serviceUrl} from "./links.js";
import {ErrorNotice, ImageName, State, Title, Why} from "./parts.js";
import {Facts, Section} from "./lists.js";
import {RevisionChanges} from "./diff.js";
import {RolloutActions} from "./service-actions.js";
import {RecentEvents} from "./service-spec.js";
import {TaskLink} from "./task-table.js";

export function Rollout({name}) {
  const affectsService = change => affects(change, "services", name);
  const {data: rollout, error} = useRead(`${serviceUrl(name)}/rollout?stale=true`, affectsService);
  const title = html`<${Title} of=${`Rollout of ${name}`}>Rollout of <a href=${serviceUrl(name)}>${name}</a><//>`;
  if (!rollout) return html`${title}<${ErrorNotice} error=${error} />`;
  const {from_revision: from, to_revision: to} = rollout;
  return html`
    ${title}
    <p class="headline"><${State} of=${rollout.state} /> <${Why} text=${statusMessage(rollout)} />
      ${rollout.until && html` <span class="quiet">until <${Time} at=${rollout.until} /></span>`}
      ${rollout.deadline && html` <span class="quiet">times out at <${Time} at=${rollout.deadline} /></span>`}</p>
    <${ErrorNotice} error=${error} data=${rollout} />
    <${RolloutActions} service=${name} rollout=${rollout} />
    ${rollout.failing.length > 0 && html`<${FailingTasks} tasks=${rollout.failing} />`}
    <${Section} title="Traffic">
      <${Chart} rollout=${rollout} share=${shareOf(rollout)} />
      <${PinnedClients} clients=${rollout.pinned_clients} /><//>
    <${Section} title=${`Changes from revision ${from} to ${to}`}>
      <${RevisionChanges} service=${name} from=${from} to=${to} /><//>
    <${Section} title="Tasks"><${Facts} of=${taskFacts(rollout)} /><//>
    ${rollout.analyses.length > 0 && html`<${Checks} checks=${rollout.analyses} />`}
    <${RecentEvents} service=${name} />`;
}

function PinnedClients({clients}) {
  if (!clients.length) return null;
  return html`<div class="pinned flow"><span>Always sent to the new revision:</span>
    ${clients.map(client => html`<code key=${client}>${client}</code>`)}</div>`;
}

function taskFacts(rollout) {
  const because = rollout.started_because && `: ${rollout.started_because}`;
  return [
    ["New", html`${rollout.ready_new} of ${rollout.tasks_new} ready · <${ImageName} of=${rollout.image_after} />`],
    ["Old", html`${rollout.ready_old} of ${rollout.tasks_old} ready · <${ImageName} of=${rollout.image_before} />`],
    ["Serving", `${rollout.served} of ${rollout.replicas}, minimum ${rollout.min_healthy}`],
    ["Started", html`<${Time} at=${rollout.started_at} /> by ${rollout.started_by || "Warren"}${because}`],
  ];
}

function FailingTasks({tasks}) {
  return html`<${Section} title="Failing tasks"><ul class="troubles">${tasks.map(task => html`<li key=${task.id}>
    <p><${TaskLink} task=${task} />${task.node && html` on <${Link} kind="node" name=${task.node} />`}${" "}
      <${Why} text=${task.message} /></p>
    ${task.last_log && html`<pre>${task.last_log}</pre>`}</li>`)}</ul><//>`;
}

function Checks({checks}) {
  return html`<${Section} title="Checks"><ul class="rows">${checks.map(check => html`<li key=${check.name}>
    <strong>${check.name}</strong> <span>${check.good} passed, ${check.bad} failed</span>
    <span class="why">${check.output}</span></li>`)}</ul><//>`;
}

const statusMessage = rollout =>
  [...new Set([rollout.reason, rollout.ended ? "" : rollout.waiting_for])].filter(Boolean).join("; ");

const shareOf = rollout =>
  rollout.ended ? (rollout.state === "complete" ? 100 : 0) : rollout.weight || 0;

// Charts the new revision's current share of traffic, and its share at each step.
function Chart({rollout, share}) {
  const weights = rollout.strategy === "canary" ? rollout.steps.map(each => each.weight) : [];
  const steps = [
    ...weights.map((weight, at) => ({weight, caption: stepCaption(rollout.steps[at])})),
    {weight: 100, caption: "all"},
  ];
  const at = currentStepIndex(rollout, steps.length);
  const width = 600 / steps.length;
  return html`<figure class="traffic">
    <p class="shares"><span class="new"><b>${share} %</b> new</span>
      <span class="before"><b>${100 - share} %</b> old</span></p>
    <svg viewBox="0 0 600 12" preserveAspectRatio="none" role="img"
      aria-label=${`${share} % of the traffic goes to the new revision`}>
      <rect class="old" width="600" height="12"></rect><rect class="new" width=${6 * share} height="12"></rect></svg>
    ${weights.length > 0 && html`<svg class="steps" viewBox="0 0 600 150" role="img"
      aria-label=${`Steps: ${steps.map(each => `${each.weight} %`).join(", ")}`}>
      ${steps.map((step, index) => html`<g key=${index} class=${index < at ? "past" : index === at ? "now" : "next"}>
        <rect class="old" x=${index * width + 1} y="0" width=${width - 2} height="110"></rect>
        <rect class="new" x=${index * width + 1} y=${110 - 1.1 * step.weight} width=${width - 2}
          height=${1.1 * step.weight}></rect>
        <text x=${index * width + width / 2} y="127">${step.weight} %</text>
        <text class="quiet" x=${index * width + width / 2} y="144">${index === at ? "now" : step.caption}</text>
      </g>`)}</svg>`}
  </figure>`;
}

// Returns the index of the current step, or -1 during and after a rollback.
function currentStepIndex(rollout, count) {
  if (rollout.ended) return rollout.state === "complete" ? count : -1;
  if (rollout.state === "rolling_back") return -1;
  return rollout.phase === "step" ? rollout.step - 1 : count - 1;
}

const stepCaption = step => step.manual ? "until promoted" : step.duration || "";
