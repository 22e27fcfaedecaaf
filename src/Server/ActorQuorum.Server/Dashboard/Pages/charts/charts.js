// The charts of the last hour. The node keeps the samples, and the overview stream delivers them.
import {element, fill} from '../dom.js';
import {count, duration, milliseconds, size} from '../units.js';
import {createChart} from './chart.js';
import {periodMs} from './plot.js';

/**
 * HistorySample in overview.proto. A missing rate or duration is unknown. Any other missing field is zero or false.
 * @typedef {object} WireSample
 * @property {string} [at_ms]
 * @property {string} [age_ms]
 * @property {number} [requests_per_second]
 * @property {number} [writes_per_second]
 * @property {number} [write_p99_ms]
 * @property {number} [flush_p99_ms]
 * @property {string} [state_size_bytes]
 * @property {string} [store_size_bytes]
 * @property {string} [keys]
 * @property {string} [lag]
 * @property {number} [leader_changes]
 * @property {boolean} [leaderless]
 */

/** @typedef {WireSample & {at: number, time: Date}} Sample `at` is on the node's clock, and `time` on the browser's. */

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

// A young node gets a shorter axis, so that its few samples are still readable.
const spansMs = [2, 4, 10, 20, 40].map(minutes => minutes * minuteMs);

/** @param {number} value */
const rate = value => `${value > 0 && value < 10 ? value.toFixed(1) : count(value)}/s`;

/**
 * @param {string} one
 * @param {string} many
 * @returns {(value: number) => string}
 */
const counted = (one, many) => value => `${count(value)} ${value === 1 ? one : many}`;

/** @type {import('./chart.js').ChartKind[]} */
const kinds = [
  {
    title: 'Requests per second', format: rate,
    series: [{name: 'all', read: sample => sample.requests_per_second}, {name: 'writes', read: sample => sample.writes_per_second}],
  },
  {
    title: 'Latency (p99)', format: milliseconds,
    series: [{name: 'write', read: sample => sample.write_p99_ms}, {name: 'flush', read: sample => sample.flush_p99_ms}],
  },
  {title: 'Most behind', format: counted('entry', 'entries'), series: [{read: sample => Number(sample.lag ?? 0)}]},
  {
    title: 'Store size', format: size, isBytes: true,
    series: [
      {name: 'all', read: sample => Number(sample.store_size_bytes ?? 0)},
      {name: 'memory', read: sample => Number(sample.state_size_bytes ?? 0)},
    ],
  },
  {title: 'Keys', format: counted('key', 'keys'), series: [{read: sample => Number(sample.keys ?? 0)}]},
  {title: 'Leader changes', format: counted('change', 'changes'), isEvents: true, series: [{read: sample => sample.leader_changes ?? 0}]},
];

/** Creates the section. Call `restart` before each new stream, and `add` with the samples of each overview. */
export function createCharts() {
  const note = element('p', {class: 'muted'});
  const charts = kinds.map(kind => createChart(kind, select));
  const grid = element('div', {class: 'charts'}, charts.map(chart => chart.node));
  const node = element('section', {class: 'card', hidden: true}, element('h2', null, 'The last hour'), grid, note);

  /** @type {Sample[]} */
  let samples = [];

  /** @type {Sample | null} */
  let selected = null;
  let isNewStream = true;
  return {node, add, restart: () => void (isNewStream = true)};

  /** @param {WireSample[]} added */
  function add(added) {
    if (added.length === 0 && !isNewStream) return;

    // A new stream sends everything again, and the node may have restarted.
    const all = [...isNewStream ? [] : samples, ...added.map(sample => ({
      ...sample, at: Number(sample.at_ms ?? 0), time: new Date(Date.now() - Number(sample.age_ms ?? 0)),
    }))];
    const end = all.at(-1)?.at ?? 0;
    samples = all.filter(sample => sample.at > end - hourMs);
    isNewStream = node.hidden = false;
    grid.hidden = samples.length === 0;
    select(samples.find(sample => sample.at === selected?.at) ?? null);
    fill(note, describe(samples));
  }

  /** @param {Sample | null} sample The sample whose values all charts show, or null for the latest. */
  function select(sample) {
    selected = sample;
    if (samples.length === 0) return;
    const spanMs = spansMs.find(span => span >= coveredMs(samples)) ?? hourMs;
    for (const chart of charts) chart.show({samples, spanMs, selected});
  }
}

/** @param {Sample[]} samples At least one. */
const coveredMs = samples => samples[samples.length - 1].at - samples[0].at + periodMs;

/** @param {Sample[]} samples */
function describe(samples) {
  if (samples.length === 0) return 'This node has no samples yet. It takes one every ten seconds.';
  const covered = coveredMs(samples);
  return [
    covered < hourMs - minuteMs && `This node has samples of the last ${duration(covered)}. `,
    samples.some(sample => sample.leaderless) && 'In the shaded periods, this node had no leader. ',
    'Point at a chart to see earlier values.',
  ];
}
