// The earlier versions of a key. The store keeps them until they are compacted, by default for an hour.
import {element, fill} from '../dom.js';
import {isCompacted} from '../errors.js';
import {changeButton} from './quorum.js';
import {readKey} from './store.js';
import {preview, valueNode} from './values.js';

const stepVersions = 10;
const maxVersions = 100;
const stepBytes = 2 << 20;

/**
 * Creates the list of earlier versions, which loads when the user expands it.
 * @param restore Called with the version that the user wants to restore.
 * @returns {node, start}: call `start` with the current entry whenever the key changes.
 */
export function createKeyHistory(key, restore, signal) {
  const versions = element('ol', {class: 'versions'});
  const note = element('p', {class: 'muted', role: 'status'});
  const more = element('button', {onclick: readMore}, 'Show older versions');
  const node = element('details', {class: 'history', ontoggle: () => node.open && last === current && readMore()},
    element('summary', null, 'History'), versions, note, more);
  let current = null;
  let last = null;
  let reading = new AbortController();
  return {
    node,
    start(entry) {
      const replaced = current;
      current = entry;
      const isNextVersion = entry.created === replaced?.created && entry.version === replaced.version + 1;
      if (node.open && isNextVersion && versions.childElementCount < maxVersions) versions.prepend(versionNode(replaced));
      else restart();
    },
  };

  /** Lists the versions anew, because some were missed or the list has become too long. */
  function restart() {
    reading.abort();
    last = current;
    fill(versions);
    fill(note);
    if (node.open) readMore();
  }

  async function readMore() {
    reading.abort();
    reading = new AbortController();
    const stop = AbortSignal.any([signal, reading.signal]);
    more.hidden = true;
    try {
      fill(note, await readStep(stop));
      more.hidden = note.hasChildNodes();
    } catch (error) {
      if (stop.aborted) return;
      fill(note, error.message);
      more.hidden = false;
    }
  }

  /** Reads a batch of versions. Returns a note if the history ends here, otherwise null. */
  async function readStep(stop) {
    let bytes = 0;
    for (let count = 0; count < stepVersions && bytes < stepBytes; count++) {
      if (last.version === 1) return `Created at revision ${last.created}.`;
      try {
        const older = await readKey(key, Number(last.revision) - 1, stop);
        stop.throwIfAborted();
        last = older;
      } catch (error) {
        if (!isCompacted(error)) throw error;
        return 'Older versions were compacted.';
      }

      bytes += last.value.length;
      versions.append(versionNode(last));
    }

    return null;
  }

  function versionNode(old) {
    const content = element('div', {class: 'content'});
    return element('li', null, element('details', {
      ontoggle: () => content.hasChildNodes()
        || fill(content, valueNode(old.value), changeButton({onclick: () => restore(old)}, 'Restore this value')),
    }, element('summary', null, element('span', {class: 'muted'}, `Revision ${old.revision}`), ' ', preview(old.value)), content));
  }
}
