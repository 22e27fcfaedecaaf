// Reads the leases, and finds the locks and elections among their keys.
import {toEntry, readTogether, ask} from './store.js';

const maxLeases = 200;
const maxLocks = 100;
const maxCandidates = 20;
const maxKeys = 500;
const maxKeysPerRead = 100;
const parallelCalls = 4;

/** Formats a lease id as `aq` and etcdctl do. */
export const leaseName = id => BigInt.asUintN(64, BigInt(id)).toString(16);

/**
 * Reads the leases with their remaining time and their keys, ordered by id.
 * @param known The result of the previous read. Long key lists are reused instead of being read again.
 * @returns {leases, count, isPart}: `isPart` is true if the list was truncated.
 */
export async function readLeases(known, signal) {
  const {leases: all = []} = await ask('v3/lease/leases', {}, signal);
  const leases = [];
  const earlier = new Map(known.map(lease => [lease.id, lease.keys]));
  const waiting = all.slice(0, maxLeases).values();
  await Promise.all(Array.from({length: parallelCalls}, async () => {
    for (const {ID: id} of waiting) {
      const before = earlier.get(id);
      const isLong = before?.length > maxKeys;
      const answer = await ask('v3/lease/timetolive', {ID: id, keys: !isLong}, signal);
      const seconds = Number(answer.TTL ?? 0);
      if (seconds < 0) continue;
      leases.push({
        id, keys: isLong ? before : (answer.keys ?? []).map(atob),
        granted: Number(answer.grantedTTL), ends: performance.now() + seconds * 1000,
      });
    }
  }));
  leases.sort((one, other) => BigInt(one.id) < BigInt(other.id) ? -1 : 1);
  return {leases, count: all.length, isPart: all.length > maxLeases};
}

/**
 * Finds the locks and elections. Each client has a key NAME/LEASE or NAME/LEASE-NUMBER, with the lease id in hexadecimal.
 * The oldest key belongs to the holder or leader, and the others wait in creation order. Other keys below NAME/ do not count.
 * @returns A list of {id, name, clients, count, lease}, in the order of the names. The lease is the holder's, or undefined.
 */
export async function readLocks(leases, signal) {
  const names = new Set(leases.flatMap(lease => lease.keys.map(key => findLockName(key, lease.id))).filter(name => name !== null));
  const shown = [...names].sort().slice(0, maxLocks);
  const answers = await readTogether(shown.map(name => ({
    key: btoa(`${name}/`), range_end: btoa(`${name}0`), sort_target: 'CREATE', sort_order: 'ASCEND', limit: maxCandidates,
  })), signal);
  const locks = [];
  for (const [index, name] of shown.entries()) {
    const entries = (answers[index].kvs ?? []).map(toEntry);
    let clients = entries.filter(entry => entry.lease && findLockName(entry.key, entry.lease) === name);
    let count = clients.length;
    if (answers[index].more) {
      // The range was cut off, and its count includes other keys. The leases list the clients' keys.
      const keys = leases.flatMap(lease => lease.keys.filter(key => findLockName(key, lease.id) === name));
      if (clients.length < entries.length) clients = await readOldest(keys, signal);
      count = Math.max(keys.length, clients.length);
    }

    if (clients.length > 0) locks.push({id: name, name, clients, count, lease: leases.find(({id}) => id === clients[0].lease)});
  }

  return locks;
}

async function readOldest(keys, signal) {
  const answers = await readTogether(keys.slice(0, maxKeysPerRead).map(key => ({key: btoa(key)})), signal);
  return answers.flatMap(answer => (answer.kvs ?? []).map(toEntry))
    .sort((one, other) => BigInt(one.created) < BigInt(other.created) ? -1 : 1).slice(0, maxCandidates);
}

// The same rule as in CandidateKey.cs.
function findLockName(key, lease) {
  const [, name, id] = /^(.+)\/(-?[0-9a-f]+)(?:-[0-9a-f]+)?$/s.exec(key) ?? [];
  return [leaseName(lease), BigInt(lease).toString(16), String(lease)].includes(id) || /^[0-9a-f]{14,16}$/.test(id) ? name : null;
}
