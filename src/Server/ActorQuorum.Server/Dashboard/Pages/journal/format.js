// Decodes the keys and values of Akka.Persistence (docs/internals/formats.md). Bytes are binary strings, as in keys/names.js.

/**
 * @typedef {object} StoredEvent
 * @property {bigint} sequenceNr
 * @property {bigint} ticks
 * @property {string[]} manifests
 * @property {string[]} tags
 * @property {string} payload
 */

const toBytes = (/** @type {string} */ binary) => Uint8Array.from(binary, letter => letter.charCodeAt(0));

/** @param {string} binary */
export const toText = binary => binary[0] === '\xff'
  ? new TextDecoder('utf-16be').decode(toBytes(binary.slice(1)))
  : new TextDecoder('utf-8', {ignoreBOM: true}).decode(toBytes(binary));

/** @param {string} binary Highest byte first. */
export const toNumber = binary => toBytes(binary).reduce((sum, byte) => sum << 8n | BigInt(byte), 0n);

/**
 * @param {bigint} number
 * @param {number} length
 */
export const fromNumber = (number, length) =>
  Array.from({length}, (_, i) => String.fromCharCode(Number(number >> BigInt(8 * (length - 1 - i)) & 255n))).join('');

/** Returns the name at the start of some bytes. */
export const takeName = (/** @type {string} */ binary) => binary.slice(0, 1 + (binary[0] === '\xff' ? 32 : binary.charCodeAt(0)));

/** @param {string} text A persistence id or a tag. */
export async function toName(text) {
  const bytes = new TextEncoder().encode(text);
  if (bytes.length <= 64) return String.fromCharCode(bytes.length, ...bytes);
  if (!crypto.subtle) throw new Error('A name of more than 64 bytes can be typed only over HTTPS. Choose it from the list.');
  return String.fromCharCode(255, ...new Uint8Array(await crypto.subtle.digest('SHA-256', bytes)));
}

/** @param {string} value */
export function openValue(value, format = '\x01') {
  let at = 0;
  const take = (/** @type {number} */ length) => {
    if (value[0] !== format || at + length > value.length) throw new Error('A stored value is corrupt, or has a newer format.');
    return value.slice(at, at += length);
  };
  const number = () => {
    let sum = 0n;
    for (let [shift, byte] = [0n, 128]; byte >= 128 && shift < 64n; shift += 7n)
      sum |= BigInt((byte = take(1).charCodeAt(0)) & 127) << shift;
    return sum;
  };
  const bytes = () => take(Number(number()));
  take(1);
  return {number, bytes, text: () => toText(bytes()), isAtEnd: () => at === value.length};
}

/**
 * @param {string} value
 * @returns {{longId: string, events: StoredEvent[]}}
 */
export function decodeRecord(value) {
  const read = openValue(value);
  const [, longId, count] = [read.number(), read.text(), read.number()];
  const events = [];
  /** @type {StoredEvent} */
  let event = {sequenceNr: 0n, ticks: 0n, manifests: [], tags: [], payload: ''};
  while (events.length < count) {
    event = {...event, sequenceNr: event.sequenceNr + read.number(), ticks: BigInt.asIntN(64, event.ticks + read.number())};
    if (read.number() !== 0n) {
      const [, adapted, , serialized, tags] = [read.text(), read.text(), read.number(), read.text(), read.number()];
      [event.manifests, event.tags] = [[adapted, serialized].filter(Boolean), []];
      while (event.tags.length < tags) event.tags.push(read.text());
    }

    event.payload = read.bytes();
    events.push(event);
  }

  return {longId, events};
}

/**
 * Returns the records that an index key names, each with the offset of its last event.
 * @param {string} key The key from its epoch on.
 * @param {string} value
 * @param {bigint} revision
 */
export function decodeEntries(key, value, revision) {
  const epoch = toNumber(key.slice(0, 4)) << 32n;
  if (key[4] !== '\xfe') {
    const read = openValue(value);
    const distance = revision - read.number();
    return [{record: key.slice(4), offset: epoch | (distance < 1024n ? distance : 1024n) << 21n | read.number(), revision}];
  }

  const entries = [];
  for (const read = openValue(value, '\x02'); !read.isAtEnd();)
    entries.push({record: read.bytes() + fromNumber(read.number(), 8), offset: epoch | read.number(), revision});
  return entries;
}

/** Returns the size of a large snapshot, whose manifest does not contain it. */
export function chunkedBytes(/** @type {string} */ manifest) {
  const read = openValue(manifest);
  const [, , , , , size] = [read.number(), read.number(), read.number(), read.text(), read.bytes(), read.number()];
  return Number(size);
}
