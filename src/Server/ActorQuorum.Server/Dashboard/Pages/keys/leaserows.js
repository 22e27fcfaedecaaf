// The rows of locks and leases, and the dialogs that revoke a lease.
import {confirm, element, fill} from '../dom.js';
import {leaseName} from './locks.js';
import {folderOf, pageAddress, nameNodes} from './names.js';
import {changeButton} from './quorum.js';
import {ask} from './store.js';
import {preview} from './values.js';

const shownKeys = 3;

/** The row for a lock or an election: the holder, the waiters, and the time until the holder's lease expires. */
export function lockRow(lock, onChange) {
  const [holder, since, waiting, left] = [cell('Held by'), cell('Since'), cell('Waiting'), timeLeft()];
  let shown = null;
  const revoke = changeButton({onclick: () => revokeLock(lock).then(isDone => isDone && onChange())}, 'Revoke');
  return {
    node: element('tr', {'data-lock': lock.name}, element('th', {scope: 'row'}, nameNodes(lock.name)),
      holder, since, waiting, left.node, element('td', {class: 'buttons'}, revoke)),
    update(current) {
      lock = current;
      const state = lock.clients.map(client => client.key + client.revision).join() + lock.count;
      if (state !== shown) {
        shown = state;
        fill(holder.firstChild, renderHolder(lock.clients[0]));
        fill(since.firstChild, lock.since.isEarlier && 'before ', lock.since.at.toLocaleTimeString());
        fill(waiting.firstChild, waitingNodes(lock, waiting.querySelector('details')?.open));
      }

      left.show(lock.lease);
      revoke.hidden = !lock.lease;
    },
  };
}

export function leaseRow(lease, isSelected, onChange) {
  const [keys, left] = [cell('Keys'), timeLeft()];
  let shown = null;
  const revoke = changeButton({onclick: () => revokeLease(lease).then(isDone => isDone && onChange())}, 'Revoke');
  const node = element('tr', {'aria-current': isSelected && 'true'},
    element('th', {scope: 'row', class: 'mono'}, leaseName(lease.id)), keys, left.node, element('td', {class: 'buttons'}, revoke));
  return {
    node,
    update(current) {
      lease = current;
      const state = lease.keys.slice(0, shownKeys).join() + lease.keys.length;
      if (state !== shown) fill(keys.firstChild, keyLinks(lease.keys));
      shown = state;
      left.show(lease);
    },
  };
}

/** Describes a holder or waiter. Elections and some locks store the client's name as the value. */
function renderHolder(client) {
  const lease = element('span', {class: 'mono muted'}, leaseName(client.lease));
  return client.value ? [preview(client.value), ' ', lease] : ['lease ', lease];
}

function waitingNodes(lock, isOpen) {
  const number = lock.count - 1;
  if (number === 0) return element('span', {class: 'muted'}, 'nobody');
  const clients = lock.clients.slice(1);
  return element('details', {open: isOpen}, element('summary', null, number.toLocaleString('en')),
    element('ol', {class: 'waiting'},
      clients.map(client => element('li', null, renderHolder(client))),
      number > clients.length && element('li', null, '…')));
}

function keyLinks(keys) {
  if (keys.length === 0) return element('span', {class: 'muted'}, 'none');
  const more = keys.length - shownKeys;
  return [
    element('ul', null, keys.slice(0, shownKeys).map(key => element('li', null, keyLink(key)))),
    more > 0 && element('span', {class: 'muted'}, `and ${more.toLocaleString('en')} more`),
  ];
}

const keyLink = key => element('a', {href: pageAddress('keys', {prefix: folderOf(key), key})}, nameNodes(key));

/** Creates a table cell. On narrow screens, `title` is shown as its label. */
const cell = (title, ...content) => element('td', {'data-title': title}, element('div', null, content));

/** A cell with a progress bar and the time until the lease expires. */
function timeLeft() {
  const [bar, text] = [element('span', {class: 'bar'}), element('span')];
  return {
    node: cell('Time left', element('span', {class: 'left'}, bar, text)),
    show(lease) {
      const seconds = lease ? Math.max(0, Math.ceil((lease.ends - performance.now()) / 1000)) : 0;
      bar.hidden = !lease;
      bar.style.setProperty('--part', lease ? Math.min(1, seconds / lease.granted) : 0);
      fill(text, lease && durationText(seconds));
    },
  };
}

function durationText(seconds) {
  const [size, unit] = seconds < 120 ? [1, 's'] : seconds < 7200 ? [60, 'min'] : seconds < 172800 ? [3600, 'h'] : [86400, 'days'];
  return `${Math.floor(seconds / size).toLocaleString('en')} ${unit}`;
}

function revokeLease(lease) {
  return confirm('Revoke the lease?', [
    element('p', null, lease.keys.length === 0 ? 'It has no keys.' : 'Its keys will be deleted immediately:'),
    lease.keys.length > 0 && element('div', null, keyLinks(lease.keys)),
  ], {label: 'Revoke the lease', danger: true, run: () => ask('v3/lease/revoke', {ID: lease.id})});
}

function revokeLock(lock) {
  const others = lock.lease.keys.length - 1;
  return confirm('Revoke the lock?', [
    element('p', null, element('strong', null, nameNodes(lock.name)),
      lock.count > 1 ? ' will pass to the next waiting client.' : ' will be released.'),
    element('p', null, 'The holder will not notice immediately. For a few seconds, two clients may both act as the holder.'),
    others > 0 && element('p', null,
      `This revokes the holder's lease, and also deletes its ${others.toLocaleString('en')} other ${others === 1 ? 'key' : 'keys'}.`),
  ], {label: 'Revoke the lock', danger: true, run: () => ask('v3/lease/revoke', {ID: lock.lease.id})});
}
