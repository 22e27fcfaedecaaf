// Shows one key: its value, metadata and history.
import {element, fill} from '../dom.js';
import {editKey, removeKey} from './editing.js';
import {createKeyHistory} from './history.js';
import {mark} from '../live.js';
import {nameNodes} from './names.js';
import {changeButton} from './quorum.js';
import {readKey} from './store.js';
import {decodedSize, sizeText, valueNode} from './values.js';

/**
 * Shows a key in `panel`.
 * @param close Called when the user closes the panel.
 * @returns A function to call when the key changes, with the new entry or with null after a delete.
 */
export function showKey(panel, key, close, signal) {
  let shown = null;
  const title = element('h2', {tabindex: -1}, nameNodes(key));
  const note = element('p', {class: 'muted', role: 'status'}, 'Reading …');
  const again = element('button', {hidden: true, onclick: load}, 'Try again');
  const value = element('div', {class: 'content'});
  const facts = element('dl', {class: 'facts'});
  const history = createKeyHistory(key, old => change(editKey(shown, old.value)), signal);
  const content = element('div', {class: 'content', hidden: true},
    element('div', {class: 'toolbar'},
      changeButton({class: 'primary', onclick: () => change(editKey(shown))}, 'Edit'),
      changeButton({onclick: () => change(removeKey(shown))}, 'Delete')),
    value, facts, history.node);
  fill(panel,
    element('div', {class: 'toolbar title'}, title, element('button', {class: 'push', onclick: close}, 'Close')),
    note, again, content);
  title.focus({preventScroll: true});
  load();
  return show;

  async function load() {
    again.hidden = true;
    try {
      show(await readKey(key, undefined, signal));
    } catch (error) {
      if (signal.aborted) return;
      fill(note, error.message);
      again.hidden = false;
    }
  }

  async function change(dialog) {
    if (await dialog) await load();
  }

  function show(entry) {
    // A change can arrive before the answer to an earlier read.
    if (shown && entry && Number(entry.revision) <= Number(shown.revision)) return;
    if (shown) mark(value);
    shown = entry;
    content.hidden = !entry;
    fill(note, !entry && 'This key does not exist. It may have been deleted.');
    if (!entry) return;
    fill(value, valueNode(entry.value));
    fill(facts,
      fact('Size', sizeText(decodedSize(entry.value))),
      fact('Changed', `revision ${entry.revision}`),
      fact('Created', `revision ${entry.created}`),
      fact('Written', entry.version === 1 ? 'once' : `${entry.version.toLocaleString('en')} times since it was created`),
      entry.lease && fact('Lease', element('a', {href: `#/leases?lease=${entry.lease}`}, 'deleted when its lease expires')));
    history.start(entry);
  }
}

const fact = (name, value) => element('div', null, element('dt', null, name), element('dd', null, value));
