// Renders stored values, which are passed in as base64 strings. A value can be text or binary, and may be several megabytes long.
import {fromBase64, decodeText, toBase64} from '../api.js';
import {element, fill} from '../dom.js';
import {withJsonView} from './json.js';
import {toHex} from './names.js';

const shortBytes = 4096;
const previewBytes = 160;
const rowBytes = 8;
const maxEditableHex = 16 << 10;

/** The decoded size of a base64 string, in bytes. */
export const decodedSize = value => value.length / 4 * 3 - (value.match(/=*$/)[0].length);

export const sizeText = bytes => bytes === 1 ? '1 byte' : `${bytes.toLocaleString('en')} bytes`;

/** Renders the first bytes of a value as a one-line preview. */
export function preview(value) {
  if (value === '') return element('span', {class: 'muted'}, '(empty)');
  const bytes = decodePrefix(value, previewBytes);
  const text = decodeText(bytes);
  return text === null
    ? [element('span', {class: 'tag'}, 'bytes'), ' ', toHex(bytes.subarray(0, 4 * rowBytes))]
    : element('bdi', null, text);
}

/** Renders a value. JSON gets a formatted view too. */
export function valueNode(value) {
  const size = decodedSize(value);
  return size === 0 ? element('p', {class: 'muted'}, 'The value is empty.') : withJsonView(value, size, () => storedNode(value, size));
}

/** A long value is truncated, and followed by a "Show all" button. */
function storedNode(value, size) {
  const shown = element('pre', {class: 'value', tabindex: 0, 'aria-label': 'Value'}, formatContent(decodePrefix(value, shortBytes)));
  if (size <= shortBytes) return shown;
  const more = element('button', {onclick: () => {
    fill(shown, formatContent(fromBase64(value)));
    more.remove();
    shown.focus();
  }}, `Show all ${sizeText(size)}`);
  return [shown, more];
}

/**
 * Prepares a value for editing in a text area. `read` converts the edited text back to base64. It also restores the line ends, which
 * a text area converts to LF. Mixed line ends are kept only if the text is unchanged.
 * @returns {text, isHex, hasMixedLineEnds, read}, or null if the value cannot be edited.
 */
export function editable(value) {
  const bytes = fromBase64(value);
  const text = decodeText(bytes);
  if (text !== null) {
    const ends = [...new Set(text.match(/\r\n|\r|\n/g))];
    const shown = text.replace(/\r\n?/g, '\n');
    const read = typed => typed === shown ? value : toBase64(ends.length === 1 ? typed.replaceAll('\n', ends[0]) : typed);
    return {text: shown, isHex: false, hasMixedLineEnds: ends.length > 1, read};
  }

  return bytes.length > maxEditableHex ? null : {text: toHex(bytes).replace(/(..)(?=.)/g, '$1 '), isHex: true, read: fromHex};
}

function fromHex(typed) {
  const digits = typed.replace(/\s/g, '');
  if (!/^([0-9a-f]{2})*$/i.test(digits)) throw new Error('Write each byte as two hexadecimal digits, for example 0a ff.');
  return toBase64(Uint8Array.from(digits.match(/../g) ?? [], pair => parseInt(pair, 16)));
}

/** Decodes at most `max` bytes from the start of a base64 string, without splitting a UTF-8 character. */
function decodePrefix(value, max) {
  const bytes = fromBase64(value.slice(0, Math.ceil((max + 1) / 3) * 4));
  let end = Math.min(max, bytes.length);
  while (end > max - 4 && end < bytes.length && (bytes[end] & 0xc0) === 0x80) end--;
  return bytes.subarray(0, end);
}

function formatContent(bytes) {
  return decodeText(bytes)
    ?? Array.from({length: Math.ceil(bytes.length / rowBytes)}, (_, row) => hexRow(bytes, row * rowBytes)).join('\n');
}

/** A row of a hex dump: the offset, the bytes, and the printable characters. */
function hexRow(bytes, at) {
  const part = bytes.subarray(at, at + rowBytes);
  const digits = toHex(part).replace(/../g, '$& ').padEnd(3 * rowBytes);
  return `${at.toString(16).padStart(6, '0')}  ${digits} ${String.fromCharCode(...part).replace(/[^ -~]/g, '·')}`;
}
