// The overview: cluster health and current problems, errors first.
import {html} from "./preact.js";
import {STATUS_INTERVAL, affects, useEvents, useRead} from "./live.js";
import {count} from "./format.js";
import {serviceUrl} from "./links.js";
import {Bar, ErrorNotice, Events, State, Title, failureMessage} from "./parts.js";

const MAX_ROWS = 20;
const WAITING_STATES = ["waiting", "paused", "rolling_back"];

export function Overview() {
  const affectsServices = change => affects(change, "services") || affects(change, "nodes");
  const cluster = useRead("/cluster?stale=true", change => affectsServices(change) || affects(change, "cluster"), STATUS_INTERVAL);
  const unconverged = useRead(`/services?short=true&stale=true&status.converged=false&limit=${MAX_ROWS * 2}`, affectsServices);
  const jobs = useRead(`/services?short=true&stale=true&status.last_run.state=failed&limit=${MAX_ROWS}`, affectsServices);
  const rollouts = useRead("/rollouts?live=true&stale=true&limit=50", affectsServices);
  const down = useRead("/nodes?state=down&stale=true&limit=20", change => affects(change, "nodes"));
  const drained = useRead("/nodes?availability=drain&stale=true&limit=20", affectsServices);
  const events = useEvents({limit: 15});
  const requests = [cluster, unconverged, jobs, rollouts, down, drained];
  const failed = requests.find(each => each.error);
  if (!requests.every(each => each.data)) {
    return html`<${Title} of="Overview" /><${ErrorNotice} error=${failed?.error} />`;
  }

  const services = unconverged.data.items.filter(each => !each.rollout);
  const unconvergedCount = Math.max(services.length, unconverged.data.total - rollouts.data.total);
  const live = [...rollouts.data.items].sort((one, other) =>
    WAITING_STATES.includes(other.state) - WAITING_STATES.includes(one.state));
  const waiting = live.filter(each => WAITING_STATES.includes(each.state));
  const lost = cluster.data.nodes - cluster.data.nodes_ready;
  const {store} = cluster.data;
  const problems = [
    store.error && "storage engine failing",
    store.warnings.length && count(store.warnings.length, "storage warning"),
    lost && `${count(lost, "node")} of ${cluster.data.nodes} not ready`,
    cluster.data.nodes_silent && `${count(cluster.data.nodes_silent, "node")} silent`,
    unconvergedCount && `${count(unconvergedCount, "service")} not converged`,
    jobs.data.total && `${count(jobs.data.total, "job")} failed`,
    waiting.length && `${count(waiting.length, "rollout")} awaiting action`,
  ].filter(Boolean);

  return html`
    <${Title} of="Overview">
      <span class=${`health ${problems.length ? "bad" : "good"}`}>${problems.length ? problems.join(", ") : "Cluster is healthy"}</span>
    <//>
    <p class="facts">
      <a href="/nodes">${count(cluster.data.nodes, "node")}</a>
      <a href="/services">${count(cluster.data.services, "service")}</a>
      <span>${count(cluster.data.tasks_running, "task")} running</span>
      <span>${cluster.data.leader ? `leader: ${cluster.data.leader}` : "no leader"}</span>
      <span>storage: ${store.engine}</span>
      <span>Warren ${cluster.data.warren}</span>
    </p>
    <${ErrorNotice} error=${failed?.error} data=${true} />

    ${(store.error || store.warnings.length > 0) && html`<section><h2>Storage engine</h2>
      <ul class="rows">
        ${store.error && html`<li><span class="why bad">${store.error}</span></li>`}
        ${store.warnings.map(warning => html`<li key=${warning}><span class="why">${warning}</span></li>`)}</ul></section>`}

    ${down.data.items.length > 0 && html`<section><h2>Nodes that are down</h2>
      <ul class="rows">${down.data.items.map(node => html`<li key=${node.id}>
        <a href=${`/nodes?search=${encodeURIComponent(node.name)}`}>${node.name}</a>
        <span class="why">${node.message || "no heartbeat from its worker"}</span></li>`)}</ul></section>`}

    ${services.length > 0 && html`<section><h2>Services that have not converged</h2>
      <ul class="rows">${services.sort((one, other) => (other.failing > 0) - (one.failing > 0)).slice(0, MAX_ROWS).map(service => html`<li key=${service.name}>
        <a href=${serviceUrl(service.name)}>${service.name}</a>
        <span class=${`why${service.failing ? " bad" : ""}`}>${service.reason}</span></li>`)}</ul>
      ${unconvergedCount > MAX_ROWS && html`<p><a href="/services?show=unwell">Show all ${unconvergedCount}</a></p>`}</section>`}

    ${jobs.data.total > 0 && html`<section><h2>Jobs whose last run failed</h2>
      <ul class="rows">${jobs.data.items.map(job => html`<li key=${job.name}>
        <a href=${serviceUrl(job.name)}>${job.name}</a>
        <span class="why bad">${failureMessage(job.last_run)}</span></li>`)}</ul></section>`}

    ${live.length > 0 && html`<section><h2>Rollouts</h2>
      <ul class="rows">${live.map(rollout => html`<li key=${rollout.id}>
        <a href=${`${serviceUrl(rollout.service)}/rollout`}>${rollout.service}</a>
        <${State} of=${rollout.state} />
        <span class="share"><${Bar} share=${rollout.weight || 0} label="new revision" /> ${rollout.weight || 0} % new</span>
        <span class="why">${rollout.waiting_for}</span></li>`)}</ul></section>`}

    ${drained.data.items.length > 0 && html`<section><h2>Draining and drained nodes</h2>
      <ul class="rows">${drained.data.items.map(node => html`<li key=${node.id}>
        <a href=${`/nodes?search=${encodeURIComponent(node.name)}`}>${node.name}</a>
        <span class="why">${node.departures.length
          ? node.departures.map(each => `${each.service}: ${count(each.tasks, "task")}${each.reason ? `, ${each.reason}` : ""}`).join("; ")
          : "no tasks remaining"}</span></li>`)}</ul></section>`}

    <section><h2><a href="/events">Events</a></h2>
      <${ErrorNotice} error=${events.error} data=${events.data} />
      ${events.data && html`<${Events} items=${events.data.items} />`}</section>`;
}
