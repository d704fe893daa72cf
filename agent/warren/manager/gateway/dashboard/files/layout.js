// Lays out a directed graph in columns, from left to right. It knows nothing of services or SVG.
// Boxes are in the even columns. An arrow has its label in the odd column before its right end, and a
// waypoint in every other column that it crosses, so that nothing overlaps a box or a label.

const COLUMN_GAP = 44;
const ROW_GAP = 12;
const GROUP_GAP = 28;
const SWEEPS = 7;

// Each arrow has `from`, `to` (which differ) and the size of its `label`. `sizeOf` returns the size of a box.
// Returns the boxes, and for each arrow its label and the items that it passes, from its start to its end.
// `x` is the left side of an item, and `y` is its middle.
export function layout(arrows, sizeOf) {
  const names = [...new Set(arrows.flatMap(arrow => [arrow.from, arrow.to]))].sort();
  const ranks = rank(names, arrows);
  const boxes = new Map(names.map(name => [name, item(2 * ranks.get(name), {name, ...sizeOf(name)})]));
  const routes = arrows.map(arrow => route(arrow, boxes.get(arrow.from), boxes.get(arrow.to)));
  let height = 0;
  const groups = connectedGroups([...boxes.values()]);
  for (const group of groups) height = placeRows(group, height) + GROUP_GAP;
  const width = placeColumns(groups.flat());
  return {boxes: groups.flat().filter(each => each.name), routes, width, height: height - GROUP_GAP};
}

const item = (column, values) => ({column, width: 0, height: 0, y: 0, left: [], right: [], ...values});

// Returns the length of the longest chain of arrows that leads to each name. An arrow that closes a cycle is ignored.
function rank(names, arrows) {
  const targets = new Map(names.map(name => [name, []]));
  for (const {from, to} of arrows) targets.get(from).push(to);
  const seen = new Set(), order = [];
  const visit = name => {
    if (seen.has(name)) return;
    seen.add(name);
    targets.get(name).forEach(visit);
    order.unshift(name);
  };
  const reached = new Set(arrows.map(arrow => arrow.to));
  [...names.filter(name => !reached.has(name)), ...names].forEach(visit);
  const forward = name => targets.get(name).filter(to => order.indexOf(to) > order.indexOf(name));
  const ranks = new Map(names.map(name => [name, 0]));
  for (const name of order) {
    for (const to of forward(name)) ranks.set(to, Math.max(ranks.get(to), ranks.get(name) + 1));
  }
  // A box that no arrow leads to moves next to its nearest target.
  for (const name of names.filter(each => !reached.has(each))) {
    ranks.set(name, Math.min(...forward(name).map(to => ranks.get(to))) - 1);
  }
  return ranks;
}

function route(arrow, from, to) {
  const [first, last] = from.column < to.column ? [from, to] : [to, from];
  const label = item(last.column - 1, arrow.label);
  const waypoints = Array.from({length: label.column - first.column - 1}, (_, at) => item(first.column + 1 + at));
  const items = [first, ...waypoints, label, last];
  items.slice(1).forEach((each, at) => {
    each.left.push(items[at]);
    items[at].right.push(each);
  });
  return {arrow, label, items: first === from ? items : items.reverse()};
}

function connectedGroups(boxes) {
  const seen = new Set();
  const collect = each => {
    if (seen.has(each)) return [];
    seen.add(each);
    return [each, ...[...each.right, ...each.left].flatMap(collect)];
  };
  return boxes.map(collect).filter(group => group.length).sort((one, other) => other.length - one.length);
}

// Moves each item toward its neighbors, in alternating directions. Returns the bottom of the group.
function placeRows(group, top) {
  const columns = [...new Set(group.map(each => each.column))].sort((one, other) => one - other)
    .map(column => group.filter(each => each.column === column));
  columns.forEach(column => stack(column, () => 0));
  for (let sweep = 0; sweep <= SWEEPS; sweep += 1) {
    const neighbors = each => sweep === SWEEPS ? [...each.left, ...each.right] : sweep % 2 ? each.right : each.left;
    for (const column of sweep % 2 ? [...columns].reverse() : columns) {
      stack(column, each => neighbors(each).length ? mean(neighbors(each).map(other => other.y)) : each.y);
    }
  }
  const shift = top - Math.min(...group.map(each => each.y - each.height / 2));
  for (const each of group) each.y += shift;
  return Math.max(...group.map(each => each.y + each.height / 2));
}

const mean = numbers => numbers.reduce((sum, each) => sum + each, 0) / numbers.length;

// Places the items of a column as near to their wanted positions as they fit. Items that would overlap form a run,
// which is centered on what its items want.
function stack(column, wanted) {
  const sorted = column.map(each => ({each, y: wanted(each)})).sort((one, other) => one.y - other.y);
  const shiftOf = run => mean(run.map(({y, offset}) => y - offset));
  const runs = [];
  let bottom = 0;
  for (const entry of sorted) {
    let run = [{...entry, offset: bottom + entry.each.height / 2}];
    bottom += entry.each.height + ROW_GAP;
    while (runs.length && shiftOf(runs.at(-1)) > shiftOf(run)) run = [...runs.pop(), ...run];
    runs.push(run);
  }
  for (const run of runs) {
    const shift = shiftOf(run);
    for (const {each, offset} of run) each.y = shift + offset;
  }
}

// Gives all items of a column the same width. Returns the total width.
function placeColumns(items) {
  let x = 0;
  for (let column = 0; column <= Math.max(...items.map(each => each.column)); column += 1) {
    const own = items.filter(each => each.column === column);
    const width = Math.max(0, ...own.map(each => each.width));
    for (const each of own) Object.assign(each, {x, width});
    x += width + COLUMN_GAP;
  }
  return x - COLUMN_GAP;
}
