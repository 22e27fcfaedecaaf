// The key browser: a live list of the folders and keys under a prefix, and a side panel for the selected key.
import {element, fill} from '../dom.js';
import {createKey} from './editing.js';
import {isDenied, retryAfter} from '../errors.js';
import {showKey} from './keypanel.js';
import {keyList, keysText} from './keylist.js';
import {repeat, watch} from '../live.js';
import {pageAddress, folderBelow, folderOf, parentFolders, fromParameter, toKey, keyText, nameNodes} from './names.js';
import {readableRanges} from './permissions.js';
import {changeButton, followQuorum} from './quorum.js';
import {countKeys, toEntry, rangeOf, readPage, readValues} from './store.js';

const maxRows = 1000;
const maxEarlierPages = 20;
const typingPause = 250;
const countPause = 500;
const reconnectSeconds = 1;
const busySeconds = 5;
const cooldownSeconds = 30;

/** Shows the keys in `root`. Returns a function that closes the page. */
export function open(root, parameters) {
  const closing = new AbortController();
  let prefix = fromParameter(parameters.get('prefix'));
  const bounds = {first: fromParameter(parameters.get('first')), end: fromParameter(parameters.get('end'))};

  // The first keys of the pages that led here. The last one begins this page.
  let starts = parameters.getAll('from').map(fromParameter);
  let isPaged = false;
  let selected = '';
  let showing = null;
  let reading = null;
  let busyUntil = 0;
  let typing = null;

  const folder = folderOf(prefix);
  const filter = element('input', {
    type: 'search', value: keyText(prefix.slice(folder.length)) ?? '',
    placeholder: 'Begins with …', 'aria-label': 'Show keys that begin with',
    autocomplete: 'off', spellcheck: 'false', oninput: onFilter,
  });
  const count = element('span', {class: 'muted'});
  const limits = bounds.first && element('span', {class: 'muted'}, 'in the range from ', nameNodes(bounds.first));
  const state = element('span', {class: 'tag state', role: 'status'});
  const stale = followQuorum(closing.signal);
  const problem = element('div', {class: 'card content', role: 'alert', hidden: true});
  const pages = element('p', {class: 'toolbar pages'});
  const list = keyList(folder, addressOf, select);
  const panel = element('section', {
    class: 'card key', 'aria-label': 'Selected key', hidden: true, onkeydown: event => event.key === 'Escape' && close(),
  });

  fill(root,
    element('div', {class: 'toolbar'},
      renderBreadcrumbs(folder), filter, count, limits, state, changeButton({class: 'push', onclick: create}, 'New key')),
    stale, problem,
    element('div', {class: 'split'}, element('section', {class: 'card', 'aria-label': 'Keys'}, list.table, pages), panel));
  show(fromParameter(parameters.get('key')));
  read();
  closing.signal.addEventListener('abort', () => clearTimeout(typing));
  return () => closing.abort();

  function addressOf({key, isFolder}) {
    return pageAddress('keys', isFolder ? {prefix: key, ...bounds} : {prefix, ...bounds, from: starts, key});
  }

  function pageLink(from, text) {
    return element('a', {href: pageAddress('keys', {prefix, ...bounds, from: from.slice(-maxEarlierPages)})}, text);
  }

  /** Restarts the loop that keeps the key list up to date. The loop runs until the next call, or until the page is closed. */
  function read() {
    reading?.abort();
    reading = new AbortController();
    repeat(turn, AbortSignal.any([closing.signal, reading.signal]));
  }

  async function turn(signal) {
    try {
      if (state.textContent === 'live') say('reading …', '');
      const from = starts.at(-1) ?? '';
      const page = await readPage(prefix, bounds, from, signal);
      isPaged = Boolean(from || page.next);
      problem.hidden = true;
      fill(pages,
        from && [pageLink([], 'First page'), pageLink(starts.slice(0, -1), 'Previous page')],
        page.next && pageLink([...starts, page.next], 'Next page'),
        element('span', {class: 'muted empty'}, 'There are no keys here.'));
      const outdated = list.show(page.entries);
      await countKeys([prefix, ...page.entries.filter(entry => entry.isFolder).map(entry => entry.key)], bounds, showCount, signal);
      await readValues(outdated, entry => list.put(entry), signal);
      list.markUnread(page.entries);
      if (performance.now() < busyUntil) return busySeconds;
      say('live', 'good');
      const [first, end] = rangeOf(prefix, bounds);
      const isBusy = await follow({
        key: btoa(from || first), range_end: btoa(page.next ?? end), start_revision: Number(page.revision) + 1,
      }, signal);
      if (isBusy) busyUntil = performance.now() + cooldownSeconds * 1000;
      if (signal.aborted) return 0;
      say(isBusy ? `high write rate: refreshing every ${busySeconds} s` : 'not connected', 'warn');
      return isBusy ? 0 : reconnectSeconds;
    } catch (error) {
      if (signal.aborted) throw error;
      if (isDenied(error)) list.show([]);
      say(isDenied(error) ? 'access denied' : 'not connected', 'warn');
      fill(problem, ...isDenied(error)
        ? [element('p', null, 'You do not have permission to read all of these keys.'), await readableRanges()]
        : [element('p', {class: 'error'}, error.message), element('button', {onclick: read}, 'Try again')]);
      problem.hidden = false;
      return retryAfter(error);
    }
  }

  /** Shows changes as they happen. Returns true if it stopped because they arrive too fast. */
  async function follow(range, signal) {
    const changedFolders = new Set();
    let counting = null;
    try {
      return await watch(range, events => {
        for (const event of events) take(event.type === 'DELETE', toEntry(event.kv));

        // Reading again divides the keys into pages.
        if (list.size() > maxRows) read();
        counting ??= setTimeout(recount, countPause);
      }, signal);
    } finally {
      clearTimeout(counting);
    }

    function take(isDelete, entry) {
      const below = folderBelow(folderOf(prefix), entry.key);
      if (below !== null) {
        changedFolders.add(below);
        if (!isDelete) list.addFolder(below);
      } else if (isDelete) {
        list.remove(entry.key);
      } else {
        list.put(entry, !list.has(entry.key));
      }
    }

    function recount() {
      counting = null;
      const prefixes = [prefix, ...changedFolders];
      changedFolders.clear();
      countKeys(prefixes, bounds, showCount, signal).catch(() => signal.aborted || read());
    }
  }

  function say(text, mood) {
    state.className = `tag state ${mood}`;
    fill(state, text);
  }

  function showCount(name, number) {
    if (name === prefix) fill(count, keysText(number), isPaged && ', on several pages');
    else list.count(name, number);
  }

  function onFilter() {
    clearTimeout(typing);
    typing = setTimeout(() => {
      [prefix, starts] = [folder + toKey(filter.value), []];
      history.replaceState(null, '', addressOf({key: selected}));
      read();
    }, typingPause);
  }

  /** Opens a key in the side panel without reloading the list. */
  function select(key) {
    history.pushState(null, '', addressOf({key}));
    show(key);
  }

  function show(key) {
    selected = key;
    list.select(key);
    panel.hidden = !key;
    root.classList.toggle('has-key', Boolean(key));
    showing?.abort();
    showing = new AbortController();
    if (key) showKey(panel, key, close, AbortSignal.any([closing.signal, showing.signal]));
  }

  function close() {
    const last = selected;
    select('');
    list.focus(last);
  }

  async function create() {
    const key = await createKey(folder);
    if (key) select(key);
  }
}

function renderBreadcrumbs(folder) {
  const folders = parentFolders(folder);
  return element('nav', {class: 'trail', 'aria-label': 'Folders'},
    element('a', {href: '#/keys'}, 'All keys'),
    folders.map((name, index) =>
      element('a', {href: pageAddress('keys', {prefix: name})}, nameNodes(name.slice(folders[index - 1]?.length ?? 0)))));
}
