// The geometry of a chart. The picture is stretched to its box, so it holds no text.
import {svg} from '../dom.js';

/** @typedef {import('./charts.js').Sample} Sample */
/** @typedef {import('./chart.js').ChartState} ChartState */

/** The usual time between two samples. */
export const periodMs = 10_000;

const gapMs = 1.8 * periodMs;
const width = 1000;
const height = 100;

/**
 * Returns a round number for the top of the axis, which starts at zero.
 * @param {number} peak
 * @param {boolean} isBytes
 */
export function axisMax(peak, isBytes) {
  if (peak <= 1) return 1;
  if (isBytes) return 2 ** Math.ceil(Math.log2(peak));
  const power = 10 ** Math.floor(Math.log10(peak));
  return power * ([1, 2, 3, 4, 5, 6, 8].find(factor => factor * power >= peak) ?? 10);
}

/**
 * Returns the sample that is nearest to a point.
 * @param {ChartState} state
 * @param {number} fraction 0 at the left edge, and 1 at the right edge.
 */
export function sampleAt(state, fraction) {
  const distance = (/** @type {Sample} */ sample) => Math.abs(toX(state, sample.at) - fraction * width);
  return state.samples.reduce((nearest, sample) => distance(sample) < distance(nearest) ? sample : nearest);
}

/**
 * @param {import('./chart.js').ChartKind} kind
 * @param {ChartState} state
 * @param {number} max The value at the top.
 */
export function renderPlot(kind, state, max) {
  const {samples, selected} = state;
  const x = (/** @type {number} */ at) => toX(state, at).toFixed(1);
  const y = (/** @type {number} */ value) => (height - value * height / max).toFixed(1);

  /** @param {(sample: Sample) => number | undefined} read */
  const line = read => samples.map((sample, i) => {
    const value = read(sample);
    if (value === undefined) return '';

    // Each piece starts with a dot, so that a single sample is visible.
    const point = `${x(sample.at)},${y(value)}`;
    return follows(samples, i) && read(samples[i - 1]) !== undefined ? `L${point}` : `M${point}h.01`;
  });

  /** @param {(sample: Sample) => number | undefined} read */
  const bars = read => samples.map(sample => read(sample) ? `M${x(sample.at)},${height}V${y(read(sample) ?? 0)}` : '');

  const outages = samples.map((sample, i) => sample.leaderless
    ? `M${x(follows(samples, i) ? samples[i - 1].at : sample.at - periodMs)},0V${height}H${x(sample.at)}V0Z`
    : '');
  return svg('svg', {viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true'},
    svg('path', {class: 'outage', d: outages.join('')}),
    svg('path', {class: 'grid', d: [0, height / 2, height].map(at => `M0,${at}H${width}`).join('')}),
    kind.series.map(({read}, i) =>
      svg('path', {class: `${kind.isEvents ? 'bars' : 'line'} series-${i}`, d: (kind.isEvents ? bars : line)(read).join('')})),
    selected && svg('path', {class: 'cursor', d: `M${x(selected.at)},0V${height}`}));
}

/**
 * Whether a sample follows the previous one without a gap.
 * @param {Sample[]} samples
 * @param {number} index
 */
const follows = (samples, index) => index > 0 && samples[index].at - samples[index - 1].at <= gapMs;

/**
 * @param {ChartState} state
 * @param {number} at
 */
const toX = ({samples, spanMs}, at) => Math.max(0, width - (samples[samples.length - 1].at - at) * width / spanMs);
