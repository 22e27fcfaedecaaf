// Shows a JSON value with indentation and colours. It only moves white space, so numbers, escapes and keys stay as they are stored.
import {decodeText, fromBase64} from '../api.js';
import {element, fill} from '../dom.js';

const maxBytes = 256 << 10;
const maxDepth = 32;
const maxLines = 10_000;

const start = /^\ufeff?\s*[[{]/;
const tokenPattern = /"[^"\\]*(?:\\.[^"\\]*)*"|[[{]\s*[\]}]|[[\]{},:]|[^\s[\]{},:]+/g;

// The choice applies to the next value too, so a key that changes often keeps its view.
let isFormatted = true;

/**
 * Adds a formatted view to a value that is a JSON object or array.
 * @param {string} value The value in base64.
 * @param {number} size Its size in bytes.
 * @param {() => unknown} renderStored Renders the value as it is stored.
 */
export function withJsonView(value, size, renderStored) {
  const withNote = (/** @type {string} */ limit) => [element('p', {class: 'muted'}, `JSON is formatted up to ${limit}.`), renderStored()];
  if (size > maxBytes)
    return start.test(new TextDecoder().decode(fromBase64(value.slice(0, 256)))) ? withNote(`${maxBytes >> 10} KiB`) : renderStored();
  const text = decodeText(fromBase64(value));
  if (text === null || !isJson(text)) return renderStored();
  const pieces = format(text);
  if (!pieces) return withNote(`${maxDepth} levels and ${maxLines.toLocaleString('en')} lines`);

  const content = element('div', {class: 'content'});
  const buttons = [true, false].map(choice =>
    element('button', {type: 'button', onclick: () => show(choice)}, choice ? 'Formatted' : 'As stored'));
  show(isFormatted);
  return [element('div', {class: 'views', role: 'group', 'aria-label': 'View'}, buttons), content];

  /** @param {boolean} choice */
  function show(choice) {
    isFormatted = choice;
    buttons.forEach((button, i) => button.setAttribute('aria-pressed', String(choice === (i === 0))));
    fill(content, choice ? element('pre', {class: 'value', tabindex: 0, 'aria-label': 'Formatted JSON'}, pieces) : renderStored());
  }
}

/** @param {string} text */
function isJson(text) {
  if (!start.test(text)) return false;
  try {
    // The result is of no use: it has rounded numbers, and has lost duplicate keys and their order.
    JSON.parse(text.replace(/^\ufeff/, ''));
    return true;
  } catch {
    return false;
  }
}

/**
 * @param {string} text Valid JSON.
 * @returns {(string | Node)[] | null} Null if the result would be too deep or too long.
 */
function format(text) {
  const tokens = text.match(tokenPattern) ?? [];
  const pieces = [];
  let [depth, lines] = [0, 1];
  const newLine = () => {
    lines++;
    return `\n${'  '.repeat(depth)}`;
  };
  for (const [i, token] of tokens.entries()) {
    if (token === '{' || token === '[') {
      depth++;
      pieces.push(token + newLine());
    } else if (token === '}' || token === ']') {
      depth--;
      pieces.push(newLine() + token);
    } else if (token === ',' || token === ':') {
      pieces.push(token + (token === ',' ? newLine() : ' '));
    } else if (start.test(token)) {
      pieces.push(token.replace(/\s/g, ''));
    } else {
      // <bdi> keeps right-to-left text in one string from reordering its neighbours.
      const kind = tokens[i + 1] === ':' ? 'name' : token.startsWith('"') ? 'string' : 'literal';
      pieces.push(element('bdi', {class: `json-${kind}`, dir: 'ltr'}, token));
    }

    if (depth > maxDepth || lines > maxLines) return null;
  }

  return pieces;
}
