// The dialog of an action: it plans with a dry run, and applies exactly that request once the user confirms it.
import {html, useEffect, useRef, useState} from "./preact.js";
import {read, write} from "./live.js";
import {query} from "./routing.js";
import {WithDigests} from "./parts.js";
import {OwnerWarning, Plan, originFor} from "./action-plan.js";

const TYPING_DELAY = 300;
const CONFLICT = 409;
const UNKNOWN_OUTCOMES = [0, 503, 504];  // After these, the change may have been applied.
const NO_LONGER_NEEDED = "Nothing changed: the action no longer applies.";

export function ActionDialog({action, onResult, onClose}) {
  const dialog = useRef(), cancel = useRef(), isSending = useRef(false);
  const [value, setValue] = useState(String(action.input?.value ?? ""));
  const [isChecked, setChecked] = useState(false);
  const [conflicts, setConflicts] = useState(0);
  const [attempt, setAttempt] = useState({});
  const body = bodyOf(action, value, isChecked);
  const {plan, error} = usePlan(action, body, conflicts);
  const failure = plan && attempt.plan === plan && attempt.error;
  useEffect(() => dialog.current.showModal(), []);

  const confirm = async event => {
    // The second click of a double click on the page's button may land here.
    if (isSending.current || event.detail > 1) return;
    isSending.current = true;
    setAttempt({plan, pending: true});
    cancel.current.focus();
    try {
      const result = await send(action, plan, {key: plan.key, origin: originFor(plan)});
      onResult({text: result?.changed === false ? NO_LONGER_NEEDED : action.done});
      dialog.current?.close();
    } catch (error) {
      if (!dialog.current) onResult({text: `${action.title} failed: ${error.message}.`, bad: true});
      if (error.status === CONFLICT) setConflicts(conflicts + 1);
      setAttempt({plan, error});
    }
    isSending.current = false;
  };

  return html`<dialog ref=${dialog} class="action" aria-labelledby="question" onClose=${onClose}>
    <h2 id="question">${action.title}${action.path && "?"}</h2>
    <p><${WithDigests} text=${action.description} /></p>
    ${action.input && html`<label><span>${action.input.label}</span>
      <input type="number" min="0" step="1" inputmode="numeric" autofocus value=${value} disabled=${attempt.pending}
        onInput=${event => setValue(event.target.value)} /></label>`}
    ${action.option && html`<div class="option">
      <label><input type="checkbox" checked=${isChecked} disabled=${attempt.pending} aria-describedby="option-effect"
        onChange=${event => setChecked(event.target.checked)} />${action.option.label}</label>
      <p id="option-effect" class="quiet">${isChecked ? action.option.on : action.option.off}</p></div>`}
    ${conflicts > 0 && html`<p class="note" role="alert">Something else changed it in the meantime, so your change was
      ${" "}not applied. Review the new plan.</p>`}
    ${action.path && html`<div class="plan" aria-live="polite">
      ${!body && html`<p class="quiet">Enter a new whole number to see the plan.</p>`}
      ${body && !plan && !error && html`<p class="quiet">Planning …</p>`}
      ${error && html`<p class="note bad">This is not possible: ${error.message}.</p>`}
      ${plan && html`<${OwnerWarning} plan=${plan} /><${Plan} result=${plan.result} empty=${action.emptyPlan} />`}
    </div>`}
    <div class="actions">
      ${failure && html`<${Failure} error=${failure} />`}
      <button ref=${cancel} type="button" autofocus=${!action.input} onClick=${() => dialog.current.close()}>
        ${action.path && !attempt.pending ? "Cancel" : "Close"}</button>
      ${action.path && html`<button type="button" class=${action.variant || "main"} onClick=${confirm}
        disabled=${!plan?.result.changed || attempt.pending}>${failure ? "Try again" : action.text}</button>`}
    </div>
  </dialog>`;
}

function Failure({error}) {
  const advice = " The change may have been applied. It is safe to try again, because it is applied only once.";
  return html`<p class="note bad" role="alert">
    Failed: ${error.message}.${UNKNOWN_OUTCOMES.includes(error.status) && advice}</p>`;
}

// Returns the body of the request, or null if there is nothing to plan yet.
function bodyOf({path, body = {}, input, option}, value, isChecked) {
  if (option) return {...body, [option.name]: isChecked};
  if (!input) return path ? body : null;
  return /^\d+$/.test(value) && Number(value) !== input.value ? {...body, [input.name]: Number(value)} : null;
}

// Returns the plan for this body, or its error. The plan of an earlier body is never returned.
function usePlan(action, body, conflicts) {
  const [found, set] = useState({});
  const wanted = JSON.stringify([body, conflicts]);
  useEffect(() => {
    if (!body) return undefined;
    let disposed = false;
    const timer = setTimeout(async () => {
      const outcome = await makePlan(action, body).then(plan => ({plan}), error => ({error}));
      if (!disposed) set({wanted, ...outcome});
    }, action.input ? TYPING_DELAY : 0);
    return () => {
      disposed = true;
      clearTimeout(timer);
      set({});
    };
  }, [wanted]);
  return found.wanted === wanted ? found : {};
}

// Each plan has its own idempotency key, so all attempts to apply it take effect once.
async function makePlan(action, body, retries = 2) {
  const object = action.object && await read(action.object);
  const plan = {body, object, version: action.versioned ? object.expected_version : null, key: crypto.randomUUID()};
  try {
    return {...plan, result: await send(action, plan, {}, true)};
  } catch (error) {
    if (error.status === CONFLICT && retries) return makePlan(action, body, retries - 1);
    throw error;
  }
}

function send({verb = "POST", path}, {body, version}, options, isDryRun = false) {
  return write(verb, path + query({expected_version: version, dry_run: isDryRun || null}), body, options);
}
