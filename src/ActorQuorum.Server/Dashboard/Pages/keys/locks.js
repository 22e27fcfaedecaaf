// Reads the leases, and finds the locks and elections among their keys.
import {toEntry, readTogether, ask} from './store.js';

const maxLeases = 200;
const maxLocks = 100;
const maxCandidates = 20;
const maxKeys = 500;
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
 * The oldest key belongs to the holder or leader, and the others wait in creation order. A key without a lease can block the lock.
 * @returns A list of {id, name, clients, count, lease}, in the order of the names. The lease is the holder's, or undefined.
 */
export async function readLocks(leases, signal) {
  const names = new Set(leases.flatMap(lease => lease.keys.map(key => findLockName(key, lease.id))).filter(name => name !== null));
  const shown = [...names].sort().slice(0, maxLocks);
  const answers = await readTogether(shown.map(name => ({
    key: btoa(`${name}/`), range_end: btoa(`${name}0`), sort_target: 'CREATE', sort_order: 'ASCEND', limit: maxCandidates,
  })), signal);
  return answers.map((answer, index) => {
    const clients = (answer.kvs ?? []).map(toEntry);
    const lease = leases.find(({id}) => id === clients[0]?.lease);
    return {id: shown[index], name: shown[index], clients, count: Number(answer.count ?? 0), lease};
  }).filter(lock => lock.count > 0);
}

function findLockName(key, lease) {
  const [, name, id] = /^(.+)\/([0-9a-f]+)(?:-[0-9a-f]+)?$/s.exec(key) ?? [];
  return id === leaseName(lease) ? name : null;
}
