// Shows one key: its value, metadata and history.
import {element, fill} from '../dom.js';
import {editKey, removeKey} from './editing.js';
import {retryAfter} from '../errors.js';
import {createKeyHistory} from './history.js';
import {mark, repeat, watch} from '../live.js';
import {nameNodes} from './names.js';
import {changeButton} from './quorum.js';
import {readWithRevision, toEntry} from './store.js';
import {decodedSize, sizeText, valueNode} from './values.js';

const reconnectSeconds = 1;

/**
 * Shows a key in `panel`, and keeps it up to date until the signal is aborted.
 * @param close Called when the user closes the panel.
 */
export function showKey(panel, key, close, signal) {
  let shown = null;
  const title = element('h2', {tabindex: -1}, nameNodes(key));
  const note = element('p', {class: 'muted', role: 'status'}, 'Reading …');
  const value = element('div', {class: 'content'});
  const facts = element('dl', {class: 'facts'});
  const history = createKeyHistory(key, old => editKey(shown, old.value), signal);
  const content = element('div', {class: 'content', hidden: true},
    element('div', {class: 'toolbar'},
      changeButton({class: 'primary', onclick: () => editKey(shown)}, 'Edit'),
      changeButton({onclick: remove}, 'Delete')),
    value, facts, history.node);
  fill(panel,
    element('div', {class: 'toolbar title'}, title, element('button', {class: 'push', onclick: close}, 'Close')),
    note, content);
  title.focus({preventScroll: true});
  repeat(turn, signal);

  /** Reads the key, and follows its changes from that revision on. Any gap ends the turn, so the next one reads it again. */
  async function turn(stop) {
    try {
      const {entry, revision} = await readWithRevision(key, undefined, stop);
      show(entry);
      await watch({key: btoa(key), start_revision: Number(revision) + 1}, events => {
        for (const event of events) show(event.type === 'DELETE' ? null : toEntry(event.kv));
      }, stop);
      return reconnectSeconds;
    } catch (error) {
      if (stop.aborted) throw error;
      fill(note, element('span', {class: 'error'}, shown && 'This may be out of date. ', error.message));
      return retryAfter(error);
    }
  }

  async function remove() {
    if (await removeKey(shown)) title.focus();
  }

  function show(entry) {
    fill(note, !entry && 'This key does not exist. It may have been deleted.');
    if (entry?.revision === shown?.revision) return;
    if (shown) mark(value);
    shown = entry;
    if (!entry && content.contains(document.activeElement)) title.focus();
    content.hidden = !entry;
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
