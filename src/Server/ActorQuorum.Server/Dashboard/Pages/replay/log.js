// A node's log. The first `start` entries are only in the snapshot. `terms` describes the rest as [term, entry count] pairs.

/** The index of the last entry in a node's log. */
export const lastIndex = node => node.terms.reduce((sum, [, count]) => sum + count, node.start);

/** The term of an entry; null if it is not in the log. */
export function termAt(node, index) {
  let last = node.start;
  if (index <= last) return null;
  for (const [term, count] of node.terms) if (index <= (last += count)) return term;
  return null;
}

/** Returns the log after an event. */
export function logAfter(node, event) {
  let {start, terms} = node;
  if (event.start > start || event.isReset) {
    terms = event.isReset ? [] : without(terms, event.start - start);
    start = event.start;
  }

  return {start, terms: event.from ? [...takeEntries(terms, event.from - 1 - start), ...event.terms] : terms};
}

function takeEntries(terms, count) {
  const kept = [];
  for (const [term, length] of terms) {
    if (count <= 0) break;
    kept.push([term, Math.min(length, count)]);
    count -= length;
  }

  return kept;
}

function without(terms, count) {
  const kept = [];
  for (const [term, length] of terms) {
    if (count < length) kept.push([term, length - Math.max(count, 0)]);
    count -= length;
  }

  return kept;
}
