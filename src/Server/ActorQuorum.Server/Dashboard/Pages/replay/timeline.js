// A slider over a part of virtual time, with marks for important events.
import {element} from '../dom.js';

const maxMarks = 400;

export const formatSeconds = (time, digits = 3) => `${(time / 1e6).toFixed(digits)} s`;

/**
 * Creates a slider.
 * @param label Its name for screen readers.
 * @param range {begin, end} in microseconds.
 * @param marks A list of {at, kind, text}, sorted by time.
 * @param onSeek Called with the selected time.
 */
export function createTimeline(label, {begin, end}, marks, onSeek) {
  const length = Math.max(end - begin, 1);
  const toPosition = time => `${100 * (time - begin) / length}%`;
  const slider = element('input', {
    type: 'range', min: begin, max: end, step: 1, value: begin, 'aria-label': label, oninput: () => onSeek(Number(slider.value)),
  });
  const part = element('span', {class: 'part', hidden: true});
  const every = Math.ceil(marks.length / maxMarks);
  const root = element('div', {class: 'timeline'}, part,
    element('div', {class: 'marks', 'aria-hidden': 'true'}, marks.filter((_, at) => at % every === 0).map(({at, kind, text}) =>
      element('span', {class: `mark ${kind}`, style: {left: toPosition(at)}, title: `${formatSeconds(at)}: ${text}`}))),
    slider);

  return {
    root,
    show(time) {
      slider.value = time;
      slider.setAttribute('aria-valuetext', formatSeconds(time));
    },

    highlight(from, to) {
      part.hidden = false;
      part.style.left = toPosition(from);
      part.style.width = `${100 * (to - from) / length}%`;
    },
  };
}
