// The table of keys and folders. Rows are updated in place, so that they do not jump around or lose focus.
import {element, fill} from '../dom.js';
import {mark} from '../live.js';
import {nameNodes} from './names.js';
import {preview} from './values.js';

export const keysText = number => number === 1 ? '1 key' : `${number.toLocaleString('en')} keys`;

const goneFor = 1500;

/**
 * Creates the table.
 * @param folder The folder that the rows are in.
 * @param addressOf Returns the address that opens a key or a folder.
 * @param open Called with the key that the user selects.
 */
export function keyList(folder, addressOf, open) {
  const rows = new Map();
  const body = element('tbody', {onkeydown: moveFocus});
  const table = element('table', {class: 'keylist'},
    element('thead', null, element('tr', null,
      element('th', {scope: 'col'}, 'Key'),
      element('th', {scope: 'col'}, 'Value'),
      element('th', {scope: 'col', class: 'number'}, 'Revision'))),
    body);
  let selected = '';

  /** Adds or updates a row. Changed and newly created keys are highlighted. */
  function put(entry, isNew) {
    const row = rows.get(entry.key) ?? insert(entry);
    if (Number(row.revision) >= Number(entry.revision)) return;
    fill(row.value,
      entry.lease && [element('span', {class: 'tag', title: 'It is deleted when its lease expires'}, 'lease'), ' '],
      preview(entry.value));
    fill(row.number, entry.revision);
    if (isNew || row.revision) mark(row.node);
    row.revision = entry.revision;
  }

  function insert(entry) {
    const [value, number] = [element('td'), element('td', {class: 'number muted'})];
    const name = nameNodes(entry.key.slice(folder.length));
    const link = element('a', {href: addressOf(entry), onclick: !entry.isFolder && (event => openHere(event, entry.key))},
      entry.key === folder ? '(empty name)' : name);
    const node = element('tr', {'data-key': entry.key}, element('th', {scope: 'row'}, link), value, number);
    const row = {node, link, value, number};
    let next = null;
    for (let last = body.lastElementChild; last && last.dataset.key > entry.key; last = last.previousElementSibling) next = last;
    body.insertBefore(node, next);
    rows.set(entry.key, row);
    if (entry.key === selected) select(selected);
    return row;
  }

  function openHere(event, key) {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    open(key);
  }

  /** Removes a deleted key. The row is struck through briefly, so that the user notices. */
  function remove(key) {
    const row = rows.get(key);
    if (!row) return;
    rows.delete(key);
    row.node.classList.add('gone');
    setTimeout(() => row.node.remove(), goneFor);
  }

  function select(key) {
    rows.get(selected)?.link.removeAttribute('aria-current');
    rows.get(key)?.link.setAttribute('aria-current', 'true');
    selected = key;
  }

  return {
    table,
    put,
    remove,
    select,
    has: key => rows.has(key),
    addFolder: key => rows.has(key) || insert({key, isFolder: true}),
    size: () => rows.size,
    focus: key => rows.get(key)?.link.focus(),

    /** Shows the number of keys in a folder, and removes the folder when it is empty. */
    count(key, number) {
      const row = rows.get(key);
      if (!row) return;
      if (number === 0) return remove(key);
      const text = keysText(number);
      if (row.value.textContent === text) return;
      if (row.value.textContent) mark(row.node);
      fill(row.value, element('span', {class: 'muted'}, text));
    },

    /** Replaces the previews that are missing or older than these entries with a note. */
    markUnread(entries) {
      for (const entry of entries) {
        const row = rows.get(entry.key);
        if (entry.isFolder || !row || Number(row.revision) >= Number(entry.revision)) continue;
        fill(row.value, element('span', {class: 'muted'}, 'Open the key to read its value'));
        fill(row.number, entry.revision);
      }
    },

    /** Shows exactly these entries. Returns the keys whose values are missing or old. */
    show(entries) {
      const keys = new Set(entries.map(entry => entry.key));
      for (const [key, row] of rows) {
        if (keys.has(key)) continue;
        row.node.remove();
        rows.delete(key);
      }

      for (const entry of entries) if (!rows.has(entry.key)) insert(entry);
      return entries.filter(entry => !entry.isFolder && rows.get(entry.key).revision !== entry.revision).map(entry => entry.key);
    },
  };
}

/** Moves the focus between rows with the arrow, Home and End keys. */
function moveFocus(event) {
  const row = event.target.closest('tr');
  const next = {
    ArrowDown: row?.nextElementSibling, ArrowUp: row?.previousElementSibling,
    Home: row?.parentNode.firstElementChild, End: row?.parentNode.lastElementChild,
  }[event.key];
  if (!next) return;
  event.preventDefault();
  next.querySelector('a').focus();
}
