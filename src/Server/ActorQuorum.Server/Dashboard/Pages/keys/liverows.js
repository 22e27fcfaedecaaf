// Reuses table rows when their content changes, so that they keep the focus.

/**
 * Returns a function that shows a list of items with an `id`.
 * @param body The parent of the rows.
 * @param create Creates the row for an item: {node, update}. `update` is called with each new state of the item.
 */
export function createLiveRows(body, create) {
  const rows = new Map();
  return items => {
    const ids = new Set(items.map(item => item.id));
    for (const [id, row] of rows) {
      if (ids.has(id)) continue;
      row.node.remove();
      rows.delete(id);
    }

    items.forEach((item, index) => {
      const row = rows.get(item.id) ?? create(item);
      rows.set(item.id, row);
      row.update(item);
      if (body.children[index] !== row.node) body.insertBefore(row.node, body.children[index] ?? null);
    });
  };
}
