// Shows locks with their holders and waiters, and leases with their remaining time.
import {element, fill, patch} from '../dom.js';
import {isDenied, retryAfter} from '../errors.js';
import {leaseRow, lockRow} from './leaserows.js';
import {repeat} from '../live.js';
import {leasesPerPage, readLeaseIds, readLeases, readLocks} from './locks.js';
import {createLiveRows} from './liverows.js';
import {toKey} from './names.js';
import {followQuorum} from './quorum.js';

const periodSeconds = 2;
const leasesPerSecond = 25;
const gapSeconds = 15;

// The node reads every lease to find the locks, so the page waits this many times as long as that took.
const restFactor = 10;

/** Shows the locks and leases in `root`. Returns a function that closes the page. */
export function open(root, parameters) {
  const closing = new AbortController();
  const problem = element('div', {class: 'card content', role: 'alert', hidden: true});
  const filter = element('input', {
    type: 'search', class: 'locks-filter', placeholder: 'Begins with …', 'aria-label': 'Show locks that begin with', oninput: onFilter,
  });
  const [locks, lockBody] = createTable('Locks and elections', ['Name', 'Held by', 'Since', 'Waiting', 'Time left', ''], filter);
  const [leases, leaseBody] = createTable('Leases', ['Lease', 'Keys', 'Time left', '']);
  const showLocks = createLiveRows(lockBody, lock => lockRow(lock, () => onRevoked(locks)));
  const showLeases = createLiveRows(leaseBody, lease => leaseRow(lease, lease.id === parameters.get('lease'), () => onRevoked(leases)));
  let known = {locks: [], leases: [], byId: new Map()};
  let seen = new Map();
  let lastRead = -Infinity;
  let reading = null;

  fill(root, followQuorum(closing.signal), problem, locks.node, leases.node);
  refresh();
  const clock = setInterval(show, 1000);
  return () => {
    closing.abort();
    clearInterval(clock);
  };

  function refresh() {
    reading?.abort();
    reading = new AbortController();
    repeat(turn, AbortSignal.any([closing.signal, reading.signal]));
  }

  function onFilter() {
    // The locks that appear now may have been held for long.
    lastRead = -Infinity;
    refresh();
  }

  /** The row that had the focus is about to disappear. */
  function onRevoked(table) {
    table.focus();
    refresh();
  }

  async function turn(signal) {
    try {
      const startedAt = performance.now();
      const [found, ids] = await Promise.all([readLocks(toKey(filter.value), signal), readLeaseIds(signal)]);
      const restSeconds = restFactor * (performance.now() - startedAt) / 1000;
      const first = findFirstLease(ids);
      const shownIds = ids.slice(first, first + leasesPerPage);
      const byId = await readLeases([...shownIds, ...found.locks.map(lock => lock.clients[0].lease)], known.byId, signal);
      for (const lock of found.locks) lock.lease = byId.get(lock.clients[0].lease);
      known = {locks: found.locks, leases: shownIds.map(id => byId.get(id)).filter(Boolean), byId};
      noteHolders();
      problem.hidden = true;
      locks.say(describeLocks(found));
      leases.say(describeLeases(first, shownIds.length, ids.length));
      show();
      return Math.max(periodSeconds, restSeconds, byId.size / leasesPerSecond);
    } catch (error) {
      if (signal.aborted) throw error;
      if (isDenied(error)) known = {locks: [], leases: [], byId: new Map()};
      show();
      for (const [table, rows] of [[locks, known.locks], [leases, known.leases]])
        table.say(rows.length > 0 ? 'This is the last state that could be read.' : 'They could not be read.');
      fill(problem,
        element('p', {class: 'error'}, isDenied(error) ? 'You need permission to read the keys of all leases.' : error.message),
        element('button', {onclick: refresh}, 'Try again'));
      problem.hidden = false;
      return retryAfter(error);
    }
  }

  /** Returns the position of the first lease to show: on the page that the address names, or on that of the selected lease. */
  function findFirstLease(ids) {
    const position = parameters.has('lease') ? ids.indexOf(parameters.get('lease')) : Number(parameters.get('from')) || 0;
    return leasesPerPage * Math.floor(Math.max(0, Math.min(position, ids.length - 1)) / leasesPerPage);
  }

  function describeLocks(found) {
    if (found.count > found.locks.length)
      return `These are the first ${found.locks.length} of ${number(found.count)} locks. To find another, type the beginning of its name.`;
    if (found.count > 0) return null;
    return filter.value ? 'No lock has such a name.'
      : 'No client is holding or waiting for a lock. To acquire one, run: aq lock NAME -- COMMAND';
  }

  /** The store has no timestamps, so the page records when it first saw each holder, and whether the lock may be older than that. */
  function noteHolders() {
    const first = {at: new Date(), isEarlier: performance.now() - lastRead > gapSeconds * 1000};
    lastRead = performance.now();
    for (const lock of known.locks) lock.since = seen.get(clientId(lock.clients[0])) ?? first;
    seen = new Map(known.locks.map(lock => [clientId(lock.clients[0]), lock.since]));
  }

  /** Redraws both tables. A timer also calls this every second, so that the countdowns continue between polls. */
  function show() {
    showLocks(known.locks);
    showLeases(known.leases);
  }
}

function describeLeases(first, shown, total) {
  if (total === 0) return 'There are no leases.';
  const link = (from, text) => [' ', element('a', {href: `#/leases?from=${from}`}, text)];
  return shown < total && [
    `These are leases ${number(first + 1)} to ${number(first + shown)} of ${number(total)}.`,
    first > 0 && link(first - leasesPerPage, 'Previous page'),
    first + shown < total && link(first + shown, 'Next page'),
  ];
}

const clientId = client => `${client.created} ${client.key}`;

const number = value => value.toLocaleString('en');

function createTable(title, columns, filter) {
  const note = element('p', {class: 'muted'}, 'Reading …');
  const heading = element('h2', {tabindex: -1}, title);
  const body = element('tbody');
  const table = element('div', {class: 'wide', hidden: true}, element('table', {class: 'leases'},
    element('thead', null, element('tr', null, columns.map(name => element('th', {scope: 'col'}, name)))), body));
  return [{
    node: element('section', {class: 'card'}, heading, filter, note, table),
    focus: () => heading.focus(),
    say(text) {
      patch(note, text);
      note.hidden = !text;
      table.hidden = false;
    },
  }, body];
}
