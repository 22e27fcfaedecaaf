// Reads a journal with plain range requests, so the user's permissions on its keys apply.
import {prefixEnd} from '../keys/names.js';
import {ask, readTogether} from '../keys/store.js';
import {chunkedBytes, decodeEntries, decodeRecord, fromNumber, openValue, takeName, toNumber, toText} from './format.js';

/**
 * @typedef {{key: string, value: string, created: bigint}} Entry
 * @typedef {{position: bigint, revision: bigint}} Place A sequence number or an offset, and the revision of its write.
 * @typedef {Place & {id: string, event?: import('./format.js').StoredEvent, problem?: string}} Found
 */

export const journalRoot = 'akka-persistence/';
export const pageSize = 30;

// This many index keys nearly always fill a page, because the up to 512 records of one revision normally share 32 keys.
const firstIndexKeys = 64;
const pageBytes = 1 << 20;

/**
 * @param {string} start
 * @param {string} end
 * @param {object} options
 * @param {AbortSignal} signal
 * @returns {Promise<Entry[]>}
 */
async function readRange(start, end, options, signal) {
  // In a journal with several clusters, only this revision may read a head. It also means the newest state.
  const request = {key: btoa(start), range_end: btoa(end), serializable: true, revision: -1, ...options};
  const {kvs = []} = await ask('v3/kv/range', request, signal);
  return kvs.map((/** @type {Record<string, string>} */ found) =>
    ({key: atob(found.key), value: atob(found.value ?? ''), created: BigInt(found.create_revision)}));
}

const counting = (/** @type {string} */ start, end = prefixEnd(start)) => ({key: btoa(start), range_end: btoa(end), count_only: true});

/**
 * Says whether the journal has a map, and so can have events on other clusters.
 * @param {string} root
 * @param {AbortSignal} signal
 */
export async function hasMap(root, signal) {
  return (await readRange(`${root}x`, '', {keys_only: true}, signal)).length > 0;
}

/**
 * Lists the first different names below a prefix, with one read for each.
 * @param {string} prefix
 * @param {(rest: string) => string} take Returns the name at the start of the rest of a key.
 * @param {AbortSignal} signal
 */
export async function readNames(prefix, take, signal) {
  const names = [];
  for (let start = prefix; names.length < pageSize; start = prefixEnd(prefix + names.at(-1))) {
    const [found] = await readRange(start, prefixEnd(prefix), {limit: 1, keys_only: true}, signal);
    if (!found) break;
    names.push(take(found.key.slice(prefix.length)));
  }

  return names;
}

/**
 * @param {string} root The prefix of the journal's keys.
 * @param {string} after The name of the last id of the previous page.
 * @param {AbortSignal} signal
 */
export async function readIds(root, after, signal) {
  const entries = await readRange(`${root}n${after && `${after}\0`}`, `${root}o`, {limit: pageSize}, signal);
  const names = entries.map(entry => entry.key.slice(root.length + 1));
  const answers = await readTogether(
    names.flatMap(name => [{key: btoa(`${root}h${name}`)}, counting(`${root}e${name}`), counting(`${root}s${name}`)]), signal);
  return entries.map((entry, i) => ({
    name: names[i],
    id: openValue(entry.value).text(),
    highest: toNumber(atob(answers[3 * i].kvs?.[0].value ?? '').slice(1, 9)),
    writes: answers[3 * i + 1].count ?? 0,
    snapshots: answers[3 * i + 2].count ?? 0,
  }));
}

/**
 * Reads the newest events of an id before a place, newest first.
 * @param {string} root
 * @param {string} name
 * @param {Place | null} before
 * @param {AbortSignal} signal
 */
export async function readOfId(root, name, before, signal) {
  const [head] = await readRange(`${root}h${name}`, '', {}, signal);
  const [prefix, end] = [`${root}e${name}`, before?.position ?? toNumber(head?.value.slice(1, 9) ?? '') + 1n];
  const start = await findStart(prefix, 8, end, signal);
  const keys = await readRange(start, prefixEnd(prefix), {limit: pageSize + 2, keys_only: true}, signal);
  const records = keys.reverse().map(({key, created}) => ({record: key.slice(root.length + 1), offset: null, revision: created}));
  return await readEvents(root, records, found => found.position < end, signal);
}

/**
 * Reads the newest events with a tag before a place, newest first. Without a tag, it reads all events.
 * @param {string} root
 * @param {{name: string, text: string} | null} tag
 * @param {Place | null} before
 * @param {AbortSignal} signal
 */
export async function readOfTag(root, tag, before, signal) {
  const [index, epoch] = [tag ? `${root}t${tag.name}` : `${root}a`, before ? before.position >> 32n : 1n << 31n];
  const [start, end] = [await findStart(index, 4, epoch, signal), index + fromNumber(epoch + 1n, 4)];
  for (let limit = firstIndexKeys; ; limit *= 4) {
    const entries = await readRange(
      start, end, {sort_target: 'CREATE', sort_order: 'DESCEND', limit, max_create_revision: before?.revision.toString()}, signal);

    // The keys of one revision are not in the order of their offsets, so a revision that the limit may have split cannot be used.
    const isTruncated = entries.length === limit;
    const records = entries.filter(({created}) => !isTruncated || created > entries[limit - 1].created)
      .flatMap(({key, value, created}) => decodeEntries(key.slice(index.length), value, created))
      .sort((left, right) => Number(right.offset - left.offset));

    // The last record that ends at or after the place can begin before it.
    const first = before ? Math.max(0, records.findLastIndex(({offset}) => offset >= before.position)) : 0;
    const page = await readEvents(root, records.slice(first), found =>
      (!before || found.position < before.position) && (!tag || found.event?.tags.includes(tag.text) !== false), signal);

    // A short page tells the user that there are no older events, so it needs all keys of the range.
    if (page.length === pageSize || !isTruncated) return page;
  }
}

/**
 * Reads all events ('e') or snapshots ('s'), and reports their growing size.
 * @param {string} root
 * @param {string} part The letter, and perhaps the name of an id.
 * @param {(bytes: number) => void} onSize
 * @param {AbortSignal} signal
 */
export async function measure(root, part, onSize, signal) {
  for (let [start, limit, total] = [root + part, 1, 0]; ;) {
    const entries = await readRange(start, prefixEnd(root + part), {limit}, signal);
    const bytes = entries.reduce((sum, {key, value}) => sum + key.length + value.length + (part[0] === 's' ? chunkedBytes(value) : 0), 0);
    onSize(total += bytes);
    if (entries.length < limit) return;
    [start, limit] = [`${entries[limit - 1].key}\0`, Math.ceil(Math.min(8 * limit, 256, limit * pageBytes / bytes))];
  }
}

/**
 * The store cannot read backwards, but it counts quickly. This finds the last number that leaves a page of keys before the end.
 * @param {string} prefix
 * @param {number} length The size of the numbers.
 * @param {bigint} end
 * @param {AbortSignal} signal
 */
async function findStart(prefix, length, end, signal) {
  const toKey = (/** @type {bigint} */ number) => prefix + fromNumber(number, length);
  let start = 0n;
  for (let step = 32n ** BigInt(end.toString(32).length - 1); step > 0n; step /= 32n) {
    const starts = Array.from({length: 31}, (_, i) => start + BigInt(i + 1) * step).filter(number => number < end);
    const answers = await readTogether(starts.map(number => counting(toKey(number), toKey(end))), signal);
    start += step * BigInt(answers.filter((/** @type {{count?: string}} */ answer) => Number(answer.count) >= pageSize).length);
  }

  return toKey(start);
}

/**
 * @param {string} root
 * @param {{record: string, offset: bigint | null, revision: bigint}[]} records Newest first.
 * @param {(found: Found) => boolean} isWanted
 * @param {AbortSignal} signal
 */
async function readEvents(root, records, isWanted, signal) {
  /** @type {Found[]} */
  let page = [];
  for (const {record, offset, revision} of records) {
    if (page.length === pageSize) break;
    const [entry] = await readRange(`${root}e${record}`, '', {}, signal);
    if (entry) page = page.concat(decodeNewestFirst(entry.value, record, offset, revision).filter(isWanted)).slice(0, pageSize);
  }

  return page;
}

/**
 * @param {string} value
 * @param {string} record
 * @param {bigint | null} offset
 * @param {bigint} revision
 * @returns {Found[]}
 */
function decodeNewestFirst(value, record, offset, revision) {
  const id = record[0] === '\xff' ? '' : toText(takeName(record).slice(1));
  try {
    const {longId, events} = decodeRecord(value);
    return events.reverse().map((event, i) =>
      ({id: longId || id, event, revision, position: offset === null ? event.sequenceNr : offset - BigInt(i)}));
  } catch (error) {
    return [{id, problem: /** @type {Error} */ (error).message, revision, position: offset ?? toNumber(record.slice(-8))}];
  }
}
