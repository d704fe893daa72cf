// The list of all tasks.
import {html} from "./preact.js";
import {useQuery} from "./routing.js";
import {Title} from "./parts.js";
import {Search} from "./lists.js";
import {TaskTable} from "./task-table.js";

const STATES = ["pending", "assigned", "preparing", "starting", "running", "restarting", "stopping", "stopped",
  "complete", "failed", "lost"];

export function Tasks() {
  const [values, change] = useQuery();
  return html`
    <${Title} of="Tasks" />
    <${TaskTable} service=${values.service} node=${values.node} state=${values.state}>
      <div class="narrow">
        <${Search} label="Service name" value=${values.service} onChange=${service => change({service})} /></div>
      <div class="narrow"><${Search} label="Node name" value=${values.node} onChange=${node => change({node})} /></div>
      <label class="search"><span>State</span>
        <select value=${values.state || ""} onChange=${event => change({state: event.target.value})}>
          <option value="">any</option>
          ${STATES.map(state => html`<option key=${state} value=${state}>${state}</option>`)}</select></label>
    <//>`;
}
