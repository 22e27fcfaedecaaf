// Draws the logs as a table with one row per node and one column per index.
import {element, fill} from '../dom.js';
import {lastIndex, termAt} from './log.js';
import {termColor} from './stage.js';

const cellWidth = 30;
const nameWidth = 48;
const minCells = 12;

export function createLogs() {
  const table = element('table', {class: 'logs'});
  const root = element('div', {class: 'wide'}, table);
  let drawn = null;
  const resized = new ResizeObserver(() => drawn && draw(drawn, true));
  resized.observe(root);

  /** Draws as many of the newest entries as fit. */
  function draw(state, isForced) {
    if (drawn?.nodes === state.nodes && !isForced) return;
    drawn = state;
    const nodes = Object.values(state.nodes);
    const end = Math.max(...nodes.map(lastIndex));
    const room = Math.min(Math.max(6, Math.floor((root.clientWidth - nameWidth) / cellWidth)), Math.max(end, minCells));
    const last = Math.max(room, end);
    const indexes = Array.from({length: room}, (_, at) => last - room + 1 + at);
    fill(table,
      element('thead', null, element('tr', null,
        element('th', {scope: 'col'}, 'Entry'), indexes.map(index => element('th', {scope: 'col'}, shortened(index))))),
      element('tbody', null, nodes.map(node => element('tr', {class: node.role ? null : 'stopped'},
        element('th', {scope: 'row'}, node.name), indexes.map(index => renderCell(node, index))))));
  }

  return {root, draw, close: () => resized.disconnect()};
}

/** Four-digit indexes are too wide for a column, so only every fifth is labelled. */
const shortened = index => index < 1000 || index % 5 === 0 ? index : '';

function renderCell(node, index) {
  if (index <= node.start) return element('td', {class: 'snapshot', title: `Entry ${index} of ${node.name} is in its snapshot`});
  const term = termAt(node, index);
  if (term === null) return element('td');
  const isCommitted = index <= (node.commit ?? 0);
  const title = `Entry ${index} of ${node.name}, from term ${term}${isCommitted ? ', committed' : ''}`;
  return element('td', null, element('span', {class: isCommitted ? 'entry committed' : 'entry', style: termColor(term), title}, term));
}
