// Shows the persistence ids and the events of Akka.Persistence. It changes nothing.
import {go} from '../address.js';
import {element, fill} from '../dom.js';
import {isDenied, retryAfter} from '../errors.js';
import {fromParameter, toParameter} from '../keys/names.js';
import {readKey} from '../keys/store.js';
import {preview, valueNode} from '../keys/values.js';
import {repeat} from '../live.js';
import {count, size} from '../units.js';
import {takeName, toName, toText} from './format.js';
import {hasMap, journalRoot, measure, pageSize, readIds, readNames, readOfId, readOfTag} from './reads.js';

const periodSeconds = 2;
const unixTicks = 621355968000000000n;

/**
 * @param {HTMLElement} page
 * @param {URLSearchParams} parameters `name` is an id as it is in keys. It saves hashing a long one.
 */
export function open(page, parameters) {
  const closing = new AbortController();
  const [prefix, id, tag] = [parameters.get('prefix') ?? 'actorquorum', parameters.get('id'), parameters.get('tag')];
  const root = `${journalRoot}${encodeURIComponent(prefix)}/`;
  const problem = element('p', {class: 'card error', role: 'alert', hidden: true});
  const partial = element('p', {class: 'card content', hidden: true},
    'This journal has several clusters. The page shows only what this one stores. The command aq journal shows all of it.');
  const [others, tags, ids, events, sizes] = ['p', 'p', 'div', 'div', 'span'].map(name => element(name, null));
  const title = id !== null ? ['Events of ', element('bdi', null, id)] : tag ? ['Events tagged ', element('bdi', null, tag)] : 'All events';
  /** @type {import('./reads.js').Place | null} */
  let before = null;
  let [idsAfter, shownRevision, turns] = ['', '', new AbortController()];
  fill(page, element('section', {class: 'card content'}, createSearch(), others, tags), problem, partial,
    element('section', {class: 'card content', hidden: id !== null || tag !== null}, element('h2', null, 'Persistence ids'), ids),
    element('section', {class: 'card content'}, element('h2', null, title),
      !tag && element('p', null, element('button', {onclick: () => showSizes().catch(showProblem)}, 'Measure the size'), ' ', sizes),
      events));
  refresh();
  return () => closing.abort();

  function refresh() {
    turns.abort();
    [turns, shownRevision] = [new AbortController(), ''];
    repeat(turn, AbortSignal.any([closing.signal, turns.signal]));
  }

  /** @param {AbortSignal} signal */
  async function turn(signal) {
    try {
      if (!shownRevision) await showNames(signal);
      const revision = (await readKey(`${root}w`, undefined, signal))?.revision ?? '0';

      // New events would move the one that the user is reading.
      if (!shownRevision || (revision !== shownRevision && !before && !events.querySelector('details[open]'))) {
        partial.hidden = !await hasMap(root, signal);
        if (id === null && !tag) showIds(await readIds(root, idsAfter, signal));
        showEvents(id !== null
          ? await readOfId(root, await getName(), before, signal)
          : await readOfTag(root, tag ? {name: await toName(tag), text: tag} : null, before, signal));
        shownRevision = revision;
      }

      problem.hidden = true;
      return periodSeconds;
    } catch (error) {
      if (signal.aborted) throw error;
      showProblem(/** @type {Error} */ (error));
      return retryAfter(error);
    }
  }

  async function getName() {
    return id === null ? '' : fromParameter(parameters.get('name')) || await toName(id);
  }

  /** @param {Error} error */
  function showProblem(error) {
    fill(problem, isDenied(error) ? `You need permission to read the keys below ${root}.` : error.message).hidden = false;
  }

  /**
   * @param {string} text
   * @param {Record<string, string>} choice
   */
  function link(text, choice) {
    return [element('a', {href: `#/journal?${new URLSearchParams({prefix, ...choice})}`}, element('bdi', null, text)), ' '];
  }

  function createSearch() {
    const inputs = [prefix, id, tag].map(value => element('input', {value}));
    const onsubmit = (/** @type {Event} */ event) => {
      event.preventDefault();
      const [newPrefix, newId, newTag] = inputs.map(input => input.value);
      go('journal', newTag && (!newId || newId === id) ? {prefix: newPrefix, tag: newTag} : {prefix: newPrefix, id: newId});
    };
    const labels = ['Key prefix', 'Persistence id', 'Tag'].map((name, i) => element('label', null, name, inputs[i]));
    return element('form', {class: 'toolbar search', onsubmit}, labels, element('button', null, 'Show'));
  }

  /** @param {AbortSignal} signal */
  async function showNames(signal) {
    const names = (await readNames(`${root}t`, takeName, signal)).filter(name => name[0] !== '\xff').map(name => toText(name.slice(1)));
    fill(tags, names.length > 0 && ['Tags: ', names.map(text => link(text, {tag: text}))]);

    // The user may be allowed to read only this journal.
    const folders = await readNames(journalRoot, rest => rest.replace(/\/.*/s, '/'), signal).catch(() => []);
    fill(others, folders.length > 0 && ['Journals: ', folders.map(folder => link(folder.slice(0, -1), {prefix: folder.slice(0, -1)}))]);
  }

  async function showSizes() {
    const [name, ofEvents, ofSnapshots] = [await getName(), element('span', null), element('span', null, '…')];
    fill(sizes, 'Events: ', ofEvents, '. Snapshots: ', ofSnapshots, '.');
    await measure(root, `e${name}`, bytes => fill(ofEvents, size(bytes)), closing.signal);
    await measure(root, `s${name}`, bytes => fill(ofSnapshots, size(bytes)), closing.signal);
  }

  /** @param {Awaited<ReturnType<typeof readIds>>} found */
  function showIds(found) {
    const rows = found.map(row =>
      [link(row.id, {id: row.id, name: toParameter(row.name)}), row.highest, count(row.writes), count(row.snapshots)]);
    fill(ids, createTable(['Persistence ID', 'Highest sequence number', 'Stored writes', 'Snapshots'], rows),
      idsAfter && createButton('First ids', () => idsAfter = ''),
      found.length === pageSize && createButton('More ids', () => idsAfter = found[pageSize - 1].name));
  }

  /** @param {import('./reads.js').Found[]} found */
  function showEvents(found) {
    const rows = found.map(({id: owner, position, event, problem: damage}) => [
      ...id === null ? [position, link(owner, {id: owner}), event?.sequenceNr] : [position],
      event && formatTime(event.ticks),
      event?.tags.map(text => link(text, {tag: text})),
      event ? createPayload(event) : damage,
    ]);
    fill(events, createTable([...id === null ? ['Offset', 'Persistence ID'] : [], 'Number', 'Time', 'Tags', 'Event'], rows),
      before && createButton('Newest', () => before = null),
      found.length === pageSize && createButton('Older', () => before = found[pageSize - 1]));
  }

  /**
   * @param {string} label
   * @param {() => unknown} move
   */
  function createButton(label, move) {
    const onclick = () => {
      move();
      refresh();
    };
    return [element('button', {onclick}, label), ' '];
  }
}

/** @param {bigint} ticks */
function formatTime(ticks) {
  return new Date(Number((ticks - unixTicks) / 10000n)).toISOString().replace('T', ' ');
}

/** @param {import('./format.js').StoredEvent} event */
function createPayload(event) {
  const [value, content] = [btoa(event.payload), element('div', {class: 'content'})];
  const ontoggle = () => fill(content, event.manifests.map(text => element('p', {class: 'muted'}, text)), valueNode(value));
  return element('details', {ontoggle}, element('summary', null, preview(value)), content);
}

/**
 * @param {string[]} columns
 * @param {unknown[][]} rows
 */
function createTable(columns, rows) {
  return rows.length === 0 ? element('p', {class: 'muted'}, 'There are none.') : element('div', {class: 'wide'}, element('table', null,
    element('thead', null, element('tr', null, columns.map(name => element('th', {scope: 'col'}, name)))),
    element('tbody', null, rows.map(cells => element('tr', null, cells.map(cell => element('td', null, cell)))))));
}
