// Reads and changes keys through the node's gateway. Keys are strings of bytes (see names.js), values are base64.
import {call} from '../api.js';
import {explain} from '../errors.js';
import {prefixEnd, folderBelow, folderOf} from './names.js';

const pageSize = 200;
const maxRequests = 20;

// Reads per transaction. The store allows at most 128.
const batchSize = 100;
const batchBytes = 256 << 10;
const previewBytes = 1 << 20;

/** Like `call`, but with friendlier error messages. */
export async function ask(path, body, signal) {
  try {
    return await call(path, body, signal);
  } catch (error) {
    throw explain(error);
  }
}

/**
 * Returns the range of the keys with a prefix, as [start, end].
 * @param bounds {first, end}: further limits of the range. Either can be ''.
 */
export function rangeOf(prefix, bounds) {
  const ends = [prefixEnd(prefix), bounds.end].filter(end => end && end !== '\0').sort();
  return [[prefix, bounds.first, '\0'].sort().at(-1), ends[0] ?? '\0'];
}

/**
 * Reads a page of the keys and folders directly below a prefix. Skipping a folder's contents costs at most one request, however many
 * keys it has. The reads are serializable, so they also work without a leader.
 * @param from Where the page begins, or '' for the first page.
 * @returns {entries, next, revision}: next is where the next page begins, or null.
 */
export async function readPage(prefix, bounds, from, signal) {
  const entries = [];
  const [parent, [first, end]] = [folderOf(prefix), rangeOf(prefix, bounds)];
  let start = from || first;
  let revision;
  for (let request = 0; request < maxRequests && entries.length < pageSize; request++) {
    const answer = await ask('v3/kv/range', {
      key: btoa(start), range_end: btoa(end), limit: pageSize, keys_only: true, serializable: true, revision,
    }, signal);
    revision ??= answer.header.revision;
    for (const found of answer.kvs ?? []) {
      const entry = toEntry(found);
      const folder = folderBelow(parent, entry.key);
      if (folder === null) entries.push(entry);
      else if (entries.at(-1)?.key !== folder) entries.push({key: folder, isFolder: true});
    }

    if (!answer.more) return {entries, next: null, revision};
    const last = entries.at(-1);
    start = last.isFolder ? prefixEnd(last.key) : `${last.key}\0`;
    if (start === '\0' || (end !== '\0' && start >= end)) return {entries, next: null, revision};
  }

  return {entries, next: start, revision};
}

/** Counts the keys with each prefix. Calls back with the prefix and the number. */
export async function countKeys(prefixes, bounds, onCount, signal) {
  for (let at = 0; at < prefixes.length; at += batchSize) {
    const batch = prefixes.slice(at, at + batchSize);
    const ranges = batch.map(prefix => rangeOf(prefix, bounds));
    const answers = await readTogether(ranges.map(([start, end]) => ({key: btoa(start), range_end: btoa(end), count_only: true})), signal);
    answers.forEach((answer, index) => onCount(batch[index], Number(answer.count ?? 0)));
  }
}

/** Reads values for previews, up to about a megabyte in total. Calls `onEntry` for each entry. */
export async function readValues(keys, onEntry, signal) {
  let [taken, size] = [0, 4];
  for (let at = 0; at < keys.length && taken < previewBytes; at += size) {
    if (taken > 0) size = Math.max(1, Math.min(batchSize, Math.floor(batchBytes * at / taken)));
    const answers = await readTogether(keys.slice(at, at + size).map(key => ({key: btoa(key)})), signal);
    for (const {kvs: [found] = []} of answers) {
      if (!found) continue;
      const entry = toEntry(found);
      taken += entry.value.length + entry.key.length;
      onEntry(entry);
    }
  }
}

/** Reads a key, or its version at an older revision. Returns null if it does not exist. */
export const readKey = async (key, revision, signal) => (await readWithRevision(key, revision, signal)).entry;

/** Like `readKey`, but returns {entry, revision}, with the store's current revision. */
export async function readWithRevision(key, revision, signal) {
  const answer = await ask('v3/kv/range', {key: btoa(key), revision, serializable: true}, signal);
  return {entry: answer.kvs ? toEntry(answer.kvs[0]) : null, revision: answer.header.revision};
}

/**
 * Writes a value if the key has not changed since `known` was read. If `known` is null, the key must not exist.
 * @returns {entry, isSaved}: after a conflict, `entry` is the stored entry, or null if the key was deleted.
 */
export async function saveKey(key, value, known) {
  const put = {key: btoa(key), value, ignore_lease: known !== null};
  const answer = await change(key, known, {request_put: put});
  if (answer.succeeded) return {isSaved: true};
  const [found] = answer.responses[0].response_range.kvs ?? [];
  const entry = found ? toEntry(found) : null;

  // An earlier attempt may have saved the value, even though its response was lost.
  return {isSaved: entry?.value === value, entry};
}

/** Deletes a key if nobody else changed it. Returns whether it was deleted. */
export async function deleteKey(known) {
  return (await change(known.key, known, {request_delete_range: {key: btoa(known.key)}})).succeeded ?? false;
}

function change(key, known, operation) {
  const compare = {key: btoa(key), target: 'MOD', result: 'EQUAL', mod_revision: known?.revision ?? '0'};
  return ask('v3/kv/txn', {compare: [compare], success: [operation], failure: [{request_range: {key: btoa(key)}}]});
}

/** Reads several ranges in one transaction. */
export async function readTogether(ranges, signal) {
  if (ranges.length === 0) return [];
  const answer = await ask('v3/kv/txn', {success: ranges.map(range => ({request_range: {...range, serializable: true}}))}, signal);
  return answer.responses.map(response => response.response_range);
}

/** Converts a KeyValue from the API to the entry format that the pages use. */
export const toEntry = found => ({
  key: atob(found.key),
  value: found.value ?? '',
  revision: found.mod_revision,
  created: found.create_revision,
  version: Number(found.version),
  lease: found.lease ?? null,
});
