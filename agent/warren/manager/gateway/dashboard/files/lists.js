// Tables with their filters and pagination, and the frames of list and detail pages.
import {html, useContext, useEffect, useRef, useState} from "./preact.js";
import {useRead} from "./live.js";
import {LocationContext, query, useQuery} from "./routing.js";
import {count} from "./format.js";
import {ErrorNotice, Title} from "./parts.js";

export function Search({label, value, onChange}) {
  const timer = useRef();
  const [text, set] = useState(value || "");
  const change = event => {
    const input = event.target.value;
    set(input);
    clearTimeout(timer.current);
    timer.current = setTimeout(() => onChange(input), 250);
  };
  useEffect(() => () => clearTimeout(timer.current), []);
  return html`<label class="search">
    <span>${label}</span>
    <input type="search" value=${text} onInput=${change} autocomplete="off" spellcheck=${false} data-search="" />
  </label>`;
}

export function RadioGroup({name, value, choices, onChange}) {
  return html`<fieldset class="choice"><legend>${name}</legend>${choices.map(([key, text]) => html`
    <label key=${key}>
      <input type="radio" name=${name} checked=${key === (value || "")} onChange=${() => onChange(key)} />
      <span>${text}</span>
    </label>`)}</fieldset>`;
}

export const PAGE_SIZE = 50;
export const pageParams = values => ({limit: PAGE_SIZE, offset: PAGE_SIZE * ((Number(values.page) || 1) - 1)});

export function Pagination({total, size: each = PAGE_SIZE}) {
  const {path} = useContext(LocationContext);
  const [values] = useQuery();
  const page = Number(values.page) || 1, last = Math.ceil(total / each);
  if (last <= 1) return null;
  const to = number => path + query({...values, page: number > 1 ? number : ""});
  return html`<nav class="pages" aria-label="Pages">
    ${page > 1 ? html`<a href=${to(page - 1)} rel="prev">Previous</a>` : html`<span>Previous</span>`}
    <span>Page ${page} of ${last}</span>
    ${page < last ? html`<a href=${to(page + 1)} rel="next">Next</a>` : html`<span>Next</span>`}
  </nav>`;
}

// Each column is a pair of its heading and a function that renders a row's cell.
export function Table({columns, rows, keyOf, empty, label}) {
  if (!rows.length) return html`<p class="quiet">${empty}</p>`;
  return html`<table aria-label=${label}>
    <thead><tr>${columns.map(([name]) => html`<th scope="col" key=${name}>${name}</th>`)}</tr></thead>
    <tbody>${rows.map(row => html`<tr key=${keyOf(row)}>${columns.map(([name, show]) => html`
      <td key=${name} data-name=${name}><div>${show(row)}</div></td>`)}</tr>`)}</tbody>
  </table>`;
}

// Shows the REST collection at `path`, which the manager searches and paginates. `concerns` and `interval` are as for
// `useRead`. `params` are further query parameters, `filters` are further controls, and `children` precede the filters.
export function ListPage({title, path, params, concerns, interval, noun, plural = `${noun}s`, searchLabel = "Search",
  filters, columns, keyOf = row => row.name, empty, children}) {
  const [values, change] = useQuery();
  const url = path + query({search: values.search, ...params, ...pageParams(values)});
  const {data, error} = useRead(url, concerns, interval);
  const isFiltered = Object.values(values).some(Boolean);
  return html`
    <${Title} of=${title} />
    ${children}
    <div class="filters">
      <${Search} label=${searchLabel} value=${values.search} onChange=${search => change({search})} />
      ${filters}
      ${data && html`<span class="quiet" role="status">${count(data.total, noun, plural)}</span>`}
    </div>
    <${ErrorNotice} error=${error} data=${data} />
    ${data && html`<${Table} label=${title} rows=${data.items} keyOf=${keyOf} columns=${columns}
        empty=${isFiltered ? `No matching ${plural}.` : empty} />
      <${Pagination} total=${data.total} />`}`;
}

// Shows the REST object at `path` with `show(object)`. `parent` is the URL and the label of its list.
export function DetailPage({title, parent, path, concerns, interval, show}) {
  const {data, error} = useRead(path, concerns, interval);
  const found = error?.status === 404 ? null : data;
  return html`
    <p class="parent"><a href=${parent[0]}>${parent[1]}</a></p>
    <${Title} of=${title} />
    <${ErrorNotice} error=${error} data=${found} />
    ${found && show(found)}`;
}

export const Section = ({title, children}) => html`<section><h2>${title}</h2>${children}</section>`;

// Shows pairs of a label and a value. Pairs without a value are omitted.
export function Facts({of}) {
  const shown = of.filter(([, value]) => value != null && value !== "" && value !== false);
  return html`<dl>${shown.map(([name, value]) => html`<div key=${name}><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;
}
