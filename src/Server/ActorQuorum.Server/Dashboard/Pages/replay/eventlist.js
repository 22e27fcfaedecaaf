// Lists what has just happened, the newest first.
import {element, patch} from '../dom.js';
import {formatSeconds} from './timeline.js';

const maxLines = 40;

/**
 * Creates the list.
 * @param lines The descriptions of the run's events (see `load` in run.js).
 * @param isShown Returns whether the user wants to see a topic.
 * @param onChoose Called with the line that the user clicks.
 */
export function createHistory(lines, isShown, onChoose) {
  const list = element('ol', {class: 'history', onclick: event => {
    const button = event.target.closest('button');
    if (button) onChoose(lines[button.value]);
  }});
  let shown = null;

  /** Shows up to `maxLines` lines that precede index `count`. */
  function draw(count, isForced) {
    if (shown === count && !isForced) return;
    shown = count;
    const items = [];
    for (let at = count - 1; at >= 0 && items.length < maxLines; at--)
      if (lines[at].topic !== 'story' && isShown(lines[at].topic)) items.push(renderItem(lines[at], at, items.length === 0));
    patch(list, items.length > 0 ? items : element('li', {class: 'muted'}, 'Nothing has happened yet.'));
    list.scrollTop = 0;
  }

  return {root: list, draw};
}

const renderItem = ({at, text, topic, isKey}, index, isNewest) =>
  element('li', {class: isKey ? `major ${topic}` : topic, 'aria-current': isNewest && 'step'},
    element('button', {type: 'button', value: index}, element('time', null, formatSeconds(at)), element('span', null, text)));
