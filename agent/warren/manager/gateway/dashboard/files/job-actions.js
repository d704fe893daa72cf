// The actions on a job, on one of its runs, and on a task.
import {html} from "./preact.js";
import {serviceUrl, urlOf} from "./links.js";
import {Actions} from "./actions.js";
import {serviceObject, start} from "./service-actions.js";

export function JobActions({job: {name, removing, status}}) {
  if (status.stopped && !removing) return html`<${Actions} actions=${[start("service", name)]} />`;
  return html`<${Actions} actions=${[!removing && {
    text: "Run now", title: `Run ${name} now`, variant: "main", method: "RunJob",
    path: `${serviceUrl(name)}/run`, object: serviceObject(name), versioned: true,
    description: "A run starts with the job's current spec.", done: "Run started.",
  }]} />`;
}

export function RunActions({job: {name}, run: {number, ended_at: endedAt}}) {
  return html`<${Actions} actions=${[!endedAt && {
    text: "Cancel run", title: `Cancel run ${number} of ${name}`, variant: "danger", method: "CancelRun",
    path: `${serviceUrl(name)}/runs/${number}/cancel`,
    description: "The run's tasks are stopped. The work that they have done is not undone.", done: "Run canceled.",
  }]} />`;
}

export function TaskActions({task}) {
  const isActive = task.desired === "running" && !["stopped", "complete", "failed", "lost"].includes(task.state);
  return html`<${Actions} actions=${[isActive && {
    text: "Stop task", title: `Stop ${task.name}`, variant: "danger", method: "StopTask",
    path: `${urlOf("task", task.id)}/stop`,
    description: task.run
      ? "The run gets a new task, unless the job's on_lost setting makes the run fail."
      : "A new task takes its place. To run fewer tasks, scale the service instead.",
    done: "The task is being stopped.",
  }]} />`;
}
