// The actions on a service, on its rollout, and on all services of a stack.
import {html} from "./preact.js";
import {serviceUrl, urlOf} from "./links.js";
import {Actions} from "./actions.js";
import {TerminalButton} from "./terminal-link.js";

export const serviceObject = name => `${serviceUrl(name)}?summary=true`;

export function ServiceActions({service}) {
  if (service.removing) return null;
  const hasHistory = service.revision > 1 || Boolean(service.rollout);
  const {name} = service, actions = service.status.stopped
    ? [start("service", name)]
    : [scale(service), restart(service), hasHistory && rollBack(service), stop("service", name)];
  return html`<${Actions} actions=${actions}><${TerminalButton} service=${name} /><//>`;
}

export function StackActions({stack: {name, services, jobs, stopped, health}}) {
  return html`<${Actions} actions=${[
    stopped > 0 && start("stack", name),
    services > 0 && health !== "stopped" && restartStack(name),
    stopped < services + jobs && stop("stack", name),
  ]} />`;
}

// `kind` is service, which includes jobs, or stack.
export const start = (kind, name) => ({
  text: "Start", title: `Start ${name}`, variant: "main", method: "StartService", path: `${urlOf(kind, name)}/start`,
  description: kind === "stack"
    ? "Each stopped service starts after those that it depends on, and the schedules of jobs resume."
    : `${name} runs again with its current configuration, once the services that it depends on are running.`,
  done: "Start requested.",
});

const stop = (kind, name) => ({
  text: "Stop", title: `Stop ${name}`, variant: "danger", method: "StopService", path: `${urlOf(kind, name)}/stop`,
  description: `All tasks stop, and ${name} is unavailable until it is started. Its volumes and its configuration ` +
    `stay.${kind === "stack" ? " Running jobs are canceled, and their schedules are suspended." : ""}`,
  done: "Stop requested.",
});

const restartStack = name => ({
  text: "Restart", title: `Restart ${name}`, method: "RestartService", path: `${urlOf("stack", name)}/restart`,
  description: "All services restart at the same time, and each replaces its tasks one at a time. Jobs and stopped " +
    "services are not affected.",
  done: "Restart started.",
});

// `revision` is an item of the service's history.
export function RollBack({service, revision}) {
  const isPossible = !revision.current && !service.removing && service.mode !== "job";
  return html`<${Actions} quiet actions=${[isPossible && rollBack(service, revision.revision)]} />`;
}

function scale({name, mode, replicas, autoscale}) {
  const action = {text: "Scale", title: `Scale ${name}`, method: "ApplyService"};
  if (mode === "global") {
    return {...action, title: `${name} cannot be scaled`, description: "A global service runs one task on each node " +
      "that matches its placement. To change the number of tasks, change its placement or the labels of nodes."};
  }
  return {
    ...action, verb: "PATCH", path: serviceUrl(name), object: serviceObject(name), versioned: true,
    input: {name: "replicas", label: "Replicas", value: replicas},
    description: autoscale ? autoscalingEffect(autoscale, replicas) : "Only the number of tasks changes.",
    emptyPlan: "No running task is affected.", done: "Scaling started.",
  };
}

function autoscalingEffect({min, max}, replicas) {
  const range = `between ${min} and ${max}`;
  if (!replicas) return `Autoscaling is suspended. Any number above 0 resumes it, and is kept ${range}.`;
  return `The autoscaler keeps the replicas ${range}. You can only enter 0, which stops all tasks and suspends ` +
    "autoscaling. For another number, change autoscale.min and autoscale.max where the service is declared.";
}

const restart = ({name}) => ({
  text: "Restart", title: `Restart ${name}`, method: "RestartService",
  path: `${serviceUrl(name)}/restart`, object: serviceObject(name), versioned: true,
  description: "The tasks are replaced one at a time, and the revision stays the same. If a new task does not " +
    "become ready, the remaining tasks keep running.",
  done: "Restart started.",
});

const rollBack = ({name}, revision) => ({
  text: revision ? `Roll back to revision ${revision}` : "Roll back", variant: "danger", method: "RollBackService",
  title: `Roll back ${name} to ${revision ? `revision ${revision}` : "its previous revision"}`,
  path: `${serviceUrl(name)}/rollback`, body: revision ? {revision} : {}, object: serviceObject(name), versioned: true,
  description: "The tasks return to the template of that revision. The number of replicas stays the same.",
  done: "Rollback started.",
});

// `service` is the service's name. The requests name the rollout and its step, so they cannot affect a later one.
export function RolloutActions({service, rollout}) {
  const action = (text, verb, properties, body) => ({
    text, title: `${text} the rollout of ${service}`, method: `${verb[0].toUpperCase()}${verb.slice(1)}Rollout`,
    path: `${serviceUrl(service)}/${verb}`, body: {rollout: rollout.id, ...body}, ...properties,
  });
  const {state, step} = rollout, isForward = !rollout.ended && state !== "rolling_back";
  const canPromote = ["waiting", "running"].includes(state) && ["step", "trial"].includes(rollout.phase);
  const done = "Rollout promoted.";
  return html`<${Actions} actions=${[
    canPromote && action("Promote", "promote", {variant: "main", description: promotion(rollout), done}, {step}),
    canPromote && nextStep(rollout) && action("Promote fully", "promote", {
      title: `Promote the rollout of ${service} fully`, done,
      description: "The remaining steps are skipped: all tasks are replaced, and the new revision gets all traffic.",
    }, {step, full: true}),
    isForward && rollout.phase === "step" && action("Set share", "promote", {
      title: `Set the canary share of ${service}`, done: "Share set.", emptyPlan: "No task starts or stops.",
      input: {name: "weight", label: "Percent of the traffic", value: rollout.held_weight},
      description: "The canary stays at this share until you promote it. A lower share takes effect immediately, " +
        "and a higher one when its tasks are ready.",
    }),
    state === "paused" && action("Resume", "resume", {
      description: "The rollout continues from where it was paused.", done: "Rollout resumed.",
    }),
    isForward && state !== "paused" && action("Pause", "pause", {
      description: "Traffic and tasks remain unchanged until you resume the rollout.", done: "Rollout paused.",
      emptyPlan: "No task starts or stops.",
    }),
    isForward && action("Abort", "abort", {
      description: `All traffic returns to ${rollout.image_before}, and new tasks are stopped.`,
      variant: "danger", object: serviceObject(service), done: "Rollback started.",
    }),
  ]} />`;
}

const nextStep = ({steps, step, held_weight: held}) => steps.slice(step).find(each => each.weight > (held ?? -1));

function promotion(rollout) {
  const next = nextStep(rollout);
  if (next) return `The new revision gets ${next.weight} % of the traffic.`;
  return rollout.strategy === "canary"
    ? "The other tasks are replaced, and the new revision gets all traffic."
    : "The new revision gets all traffic immediately.";
}
