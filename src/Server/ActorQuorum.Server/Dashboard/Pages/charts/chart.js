// One chart: its caption with the values, its axes, and the selection of a sample by pointer or keyboard.
import {element, patch} from '../dom.js';
import {axisMax, renderPlot, sampleAt} from './plot.js';

/** @typedef {import('./charts.js').Sample} Sample */

/**
 * @typedef {object} ChartKind
 * @property {string} title
 * @property {(value: number) => string} format Adds the unit.
 * @property {{name?: string, read: (sample: Sample) => number | undefined}[]} series One or two.
 * @property {boolean} [isBytes] Whether the axis counts in powers of two.
 * @property {boolean} [isEvents] Whether the values are drawn as bars, and their total is shown instead of the latest.
 */

/**
 * @typedef {object} ChartState
 * @property {Sample[]} samples At least one, the oldest first.
 * @property {number} spanMs The length of the time axis, which ends at the last sample.
 * @property {Sample | null} selected
 */

/** @type {Record<string, number>} */
const steps = {ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1, PageDown: -30, PageUp: 30, Home: -Infinity, End: Infinity};

/**
 * @param {ChartKind} kind
 * @param {(sample: Sample | null) => void} select
 */
export function createChart(kind, select) {
  /** @type {ChartState} */
  let state;
  const caption = element('figcaption');
  const scale = element('div', {class: 'axis'});
  const times = element('div', {class: 'axis times', 'aria-hidden': 'true'});

  // As a slider, the plot lets a screen reader step through the values. A finger keeps its selection when it is lifted.
  const plot = element('div', {
    class: 'plot', role: 'slider', tabindex: 0, 'aria-label': kind.title, 'aria-valuemin': 0,
    onpointerdown: point, onpointermove: point, onkeydown: step, onblur: () => select(null),
    onpointerleave: (/** @type {PointerEvent} */ event) => event.pointerType === 'mouse' && select(null),
  });
  return {node: element('figure', {class: 'chart'}, caption, scale, plot, times), show};

  /** @param {ChartState} next */
  function show(next) {
    state = next;
    const {samples, spanMs, selected} = state;
    const peak = Math.max(0, ...samples.flatMap(sample => kind.series.map(({read}) => read(sample) ?? 0)));
    const max = axisMax(peak, kind.isBytes ?? false);
    const values = describeValues(kind, state);
    const when = selected && `at ${selected.time.toLocaleTimeString()}${selected.leaderless ? ', no leader' : ''}`;
    patch(caption,
      element('h3', null, kind.title),
      values.map((text, i) => element('span', {class: values.length > 1 && `legend series-${i}`}, text)));
    patch(scale, element('span', {'aria-hidden': 'true'}, kind.format(max)), element('span', null, when));
    patch(plot, renderPlot(kind, state, max));
    patch(times, [`${spanMs / 60_000} min ago`, `${spanMs / 120_000} min`, 'now'].map(text => element('span', null, text)));
    plot.setAttribute('aria-valuemax', samples.length - 1);
    plot.setAttribute('aria-valuenow', position());
    plot.setAttribute('aria-valuetext', `${values.join(', ')}, ${when ?? `highest ${kind.format(peak)}`}`);
  }

  function position() {
    return state.selected ? state.samples.indexOf(state.selected) : state.samples.length - 1;
  }

  /** @param {PointerEvent} event */
  function point(event) {
    const {left, width} = plot.getBoundingClientRect();
    const sample = sampleAt(state, (event.clientX - left) / width);
    if (sample !== state.selected) select(sample);
  }

  /** @param {KeyboardEvent} event */
  function step(event) {
    if (!(event.key in steps) || event.altKey) return;
    event.preventDefault();
    select(state.samples[Math.max(0, Math.min(state.samples.length - 1, position() + steps[event.key]))]);
  }
}

/**
 * Returns one text for each series.
 * @param {ChartKind} kind
 * @param {ChartState} state
 */
function describeValues(kind, {samples, selected}) {
  return kind.series.map(({name, read}) => {
    if (kind.isEvents && !selected) return `${kind.format(samples.reduce((sum, sample) => sum + (read(sample) ?? 0), 0))} in total`;
    const value = read(selected ?? samples[samples.length - 1]);
    return `${name ? `${name}: ` : ''}${value === undefined ? 'no data' : kind.format(value)}`;
  });
}
