// Keys are held as binary strings (one character per byte, as atob returns), so they compare and split as they do in the store.
import {fromBase64, decodeText, toBase64} from '../api.js';
import {element} from '../dom.js';

/** Encodes text as a key. */
export const toKey = text => atob(toBase64(text));

/** Decodes a key, or a part of one. Returns null if it is not text. */
export const keyText = key => decodeText(fromBase64(btoa(key)));

export const toHex = bytes => Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join('');

/** Returns the exclusive end of the range of keys with this prefix. A zero byte means that the range is unbounded. */
export function prefixEnd(prefix) {
  const head = prefix.replace(/\xff+$/, '');
  return head ? head.slice(0, -1) + String.fromCharCode(head.charCodeAt(head.length - 1) + 1) : '\0';
}

/**
 * Returns the direct subfolder of `folder` that contains the key, or null if the key is directly in `folder`. A leading slash is part
 * of the name.
 */
export function folderBelow(folder, key) {
  const at = key.indexOf('/', folder.length + 1);
  return at < 0 ? null : key.slice(0, at + 1);
}

/** Returns the folders that contain a key, outermost first. */
export function parentFolders(key) {
  const folders = [];
  for (let folder = folderBelow('', key); folder !== null; folder = folderBelow(folder, key)) folders.push(folder);
  return folders;
}

/** Returns the innermost folder that contains a key or a prefix, or '' if there is none. */
export const folderOf = key => parentFolders(key).at(-1) ?? '';

/** Encodes a key as a URL parameter: as text if possible, otherwise in hexadecimal with the prefix 0x. */
export function toParameter(key) {
  const text = keyText(key);
  return text === null || text.startsWith('0x') ? `0x${toHex(fromBase64(btoa(key)))}` : text;
}

/** The inverse of `toParameter`. */
export function fromParameter(text) {
  return /^0x([0-9a-f]{2})*$/.test(text ?? '')
    ? text.slice(2).replace(/../g, digits => String.fromCharCode(parseInt(digits, 16)))
    : toKey(text ?? '');
}

/** The address of a page with these keys as parameters. A list of keys repeats its parameter. */
export function pageAddress(page, keys) {
  const given = Object.entries(keys).flatMap(([name, value]) => [value].flat().filter(Boolean).map(key => [name, toParameter(key)]));
  return `#/${page}${given.length ? `?${new URLSearchParams(given)}` : ''}`;
}

/** Renders a key or a part of a key. `aq` namespaces begin with the byte 255, which never occurs in UTF-8. */
export function nameNodes(key) {
  const [, space, rest] = /^\xff([\w.-]{1,64}\/)(.*)$/s.exec(key) ?? [];
  if (space) return [element('span', {class: 'tag'}, 'namespace'), ' ', element('bdi', null, space), nameNodes(rest)];
  const text = keyText(key);
  return text === null
    ? [element('span', {class: 'tag'}, 'bytes'), ' ', toHex(fromBase64(btoa(key)))]
    : element('bdi', null, text);
}
