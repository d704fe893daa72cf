// Reads the usage history, and from it the current CPU and memory usage of each host.
import {useMemo} from "./preact.js";
import {useRead, useVisible} from "./live.js";
import {query} from "./routing.js";

const REFRESH_INTERVAL = 30_000;  // Nodes take a sample this often.

// Samples are not part of the cluster state, so no event announces them. A hidden tab stops asking.
export function useUsageHistory(params) {
  const visible = useVisible();
  return useRead(visible ? `/usage/history${query(params)}` : null, () => false, REFRESH_INTERVAL);
}

// Returns a map from node names to {cpus, memory_bytes}. A node or a number that was not measured is missing or null.
export function useNodeLoads() {
  const {data, error} = useUsageHistory({per_node: "true"});
  return useMemo(() => new Map((data && !error ? data.nodes : []).map(each => [each.node, each])), [data, error]);
}
