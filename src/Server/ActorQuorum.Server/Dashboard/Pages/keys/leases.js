// Shows locks with their holders and waiters, and leases with their remaining time.
import {element, fill} from '../dom.js';
import {isDenied, retryAfter} from '../errors.js';
import {leaseRow, lockRow} from './leaserows.js';
import {repeat} from '../live.js';
import {readLeases, readLocks} from './locks.js';
import {createLiveRows} from './liverows.js';
import {followQuorum} from './quorum.js';

const periodSeconds = 2;
const leasesPerSecond = 25;
const gapSeconds = 15;

/** Shows the locks and leases in `root`. Returns a function that closes the page. */
export function open(root, parameters) {
  const closing = new AbortController();
  const problem = element('div', {class: 'card content', role: 'alert', hidden: true});
  const [locks, lockBody] = createTable('Locks and elections', ['Name', 'Held by', 'Since', 'Waiting', 'Time left', '']);
  const [leases, leaseBody] = createTable('Leases', ['Lease', 'Keys', 'Time left', '']);
  const showLocks = createLiveRows(lockBody, lock => lockRow(lock, refresh));
  const showLeases = createLiveRows(leaseBody, lease => leaseRow(lease, lease.id === parameters.get('lease'), refresh));
  let known = {locks: [], leases: []};
  let seen = new Map();
  let lastRead = -Infinity;
  let reading = null;

  fill(root, followQuorum(closing.signal), problem, locks.node, leases.node);
  refresh();
  addEventListener('user', refresh, {signal: closing.signal});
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

  async function turn(signal) {
    try {
      const found = await readLeases(known.leases, signal);
      known = {leases: found.leases, locks: await readLocks(found.leases, signal)};
      noteHolders();
      problem.hidden = true;
      locks.say(known.locks.length === 0 && 'No client is holding or waiting for a lock. To acquire one, run: aq lock NAME -- COMMAND');
      leases.say(found.count === 0 ? 'There are no leases.'
        : found.isPart && `These are the first ${found.leases.length} of ${found.count.toLocaleString('en')} leases. `
          + 'Locks attached to the remaining leases are not shown.');
      show();
      return Math.max(periodSeconds, found.leases.length / leasesPerSecond);
    } catch (error) {
      if (signal.aborted) throw error;
      fill(problem,
        element('p', {class: 'error'}, isDenied(error) ? 'You need permission to read the keys of all leases.' : error.message),
        element('button', {onclick: refresh}, 'Try again'));
      problem.hidden = false;
      return retryAfter(error);
    }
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

const clientId = client => `${client.created} ${client.key}`;

function createTable(title, columns) {
  const note = element('p', {class: 'muted'}, 'Reading …');
  const body = element('tbody');
  const table = element('div', {class: 'wide', hidden: true}, element('table', {class: 'leases'},
    element('thead', null, element('tr', null, columns.map(name => element('th', {scope: 'col'}, name)))), body));
  return [{
    node: element('section', {class: 'card'}, element('h2', null, title), table, note),
    say(text) {
      fill(note, text);
      note.hidden = !text;
      table.hidden = false;
    },
  }, body];
}
