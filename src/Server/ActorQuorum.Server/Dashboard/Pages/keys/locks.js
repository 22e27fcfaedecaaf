// Reads the leases, and the locks and elections.
import {ask, toEntry} from './store.js';

export const leasesPerPage = 200;
const maxKeys = 500;
const parallelCalls = 4;

/** Formats a lease id as `aq` and etcdctl do. */
export const leaseName = id => BigInt.asUintN(64, BigInt(id)).toString(16);

/** Reads the ids of all leases, in ascending order. */
export async function readLeaseIds(signal) {
  const {leases = []} = await ask('v3/lease/leases', {}, signal);
  return leases.map(lease => BigInt(lease.ID)).sort((one, other) => one < other ? -1 : 1).map(String);
}

/**
 * Reads the remaining time and the keys of leases. A lease that has ended is left out.
 * @param known The result of the previous read. Long key lists are reused instead of being read again.
 * @returns A map from the id to {id, keys, granted, ends}.
 */
export async function readLeases(ids, known, signal) {
  const leases = new Map();
  const waiting = new Set(ids).values();
  await Promise.all(Array.from({length: parallelCalls}, async () => {
    for (const id of waiting) {
      const before = known.get(id)?.keys;
      const isLong = before?.length > maxKeys;
      const answer = await ask('v3/lease/timetolive', {ID: id, keys: !isLong}, signal);
      const seconds = Number(answer.TTL ?? 0);
      if (seconds < 0) continue;
      leases.set(id, {
        id, keys: isLong ? before : (answer.keys ?? []).map(atob),
        granted: Number(answer.grantedTTL), ends: performance.now() + seconds * 1000,
      });
    }
  }));
  return leases;
}

/**
 * Reads the first locks and elections whose name has a prefix. The first client is the holder or leader, and the others wait.
 * @returns {locks, count}: a list of {id, name, clients, count} in the order of the names, and the number of all such locks.
 */
export async function readLocks(prefix, signal) {
  const {locks = [], count = 0} = await ask('v3/actorquorum/locks', {prefix: btoa(prefix)}, signal);
  return {
    locks: locks.map(lock => ({id: lock.name, name: atob(lock.name), clients: lock.clients.map(toEntry), count: lock.count})),
    count,
  };
}
