// The scheduled backups of a volume or of the cluster's state.
import {html} from "./preact.js";
import {Time, size} from "./format.js";
import {Link} from "./links.js";
import {State} from "./parts.js";
import {Facts, Section, Table} from "./lists.js";
import {Notes, Reasons, distance, quiet} from "./resource-parts.js";

const OUTCOMES = {succeeded: "good", failed: "bad", canceled: "still", postponed: "still"};
const ACTIONS = {backup: "Backup", test: "Restore test", restore: "Restore"};

export const lastTime = at => at ? html`<${Time} at=${at} />` : quiet("never");

// `of` is null for a volume without settings, which can still have the runs of restores.
export function Backups({of, runs, name = ""}) {
  if (!of && runs.length === 0) return null;
  return html`<${Section} title="Backups">
    ${of && html`<${Notes} of=${[of.blocker]} />
      <${Facts} of=${[
        ["Target", of.target],
        ["Copy", of.source !== name && html`<${Link} kind="volume" name=${of.source} />`],
        ["Last backup", lastTime(of.backed_up_at)],
        ["Last restore test", lastTime(of.tested_at)],
        ["Next backup", of.next_at && distance(of.next_at)],
      ]} />`}
    <${Table} label="Backup runs" rows=${runs.toReversed()} columns=${COLUMNS} keyOf=${run => run.id}
      empty="Nothing has run yet." /><//>`;
}

const COLUMNS = [
  ["Run", run => ACTIONS[run.action]],
  ["State", run => html`<${State} of=${run.phase === "copying" ? `copied ${run.percent} %` : run.phase}
    as=${OUTCOMES[run.phase] || "busy"} /><${Reasons} of=${[run.message]} />`],
  ["Started", run => html`<${Time} at=${run.started_at} />`],
  ["Snapshot", ({snapshot}) => snapshot && html`<code>${snapshot.id.slice(0, 8)}</code>, ${size(snapshot.size)}`],
];
