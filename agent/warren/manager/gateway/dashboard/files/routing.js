// The current URL, and navigation without a page load.
import {createContext, useContext} from "./preact.js";

export const LocationContext = createContext(null);

export function navigate(to, {replace = false} = {}) {
  history[replace ? "replaceState" : "pushState"](null, "", to);
  dispatchEvent(new PopStateEvent("popstate"));
}

export const pathSegment = encodeURIComponent;

export function query(values) {
  const entries = Object.entries(values).filter(([, value]) => value !== "" && value != null);
  const text = new URLSearchParams(entries).toString();
  return text ? `?${text}` : "";
}

// Returns the query parameters and a function that updates them.
export function useQuery() {
  const {path, search} = useContext(LocationContext);
  const values = Object.fromEntries(new URLSearchParams(search));
  const change = (updates, replace = true) =>
    navigate(path + query({...values, page: "", ...updates}), {replace});
  return [values, change];
}
