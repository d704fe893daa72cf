// The events view, newest first.
import {html} from "./preact.js";
import {useEvents} from "./live.js";
import {useQuery} from "./routing.js";
import {serviceUrl} from "./links.js";
import {ErrorNotice, Events, Title} from "./parts.js";
import {Pagination, Search, pageParams} from "./lists.js";

export function EventsView() {
  const [values, change] = useQuery();
  const {data, error} = useEvents({search: values.search, service: values.service, ...pageParams(values)});
  return html`
    <${Title} of="Events" />
    <div class="filters">
      <${Search} label="Text" value=${values.search} onChange=${search => change({search})} />
      ${values.service && html`<a href=${serviceUrl(values.service)}>${values.service}</a>
        <button type="button" onClick=${() => change({service: ""})}>All services</button>`}
    </div>
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`<${Events} items=${data.items} /><${Pagination} total=${data.total} />`}`;
}
