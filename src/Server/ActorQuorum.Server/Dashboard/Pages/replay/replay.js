// Replays a recorded simulator run. #/replay?seed=7&nodes=3 fetches the recording from `aq simulate --view`, and
// #/replay?lesson=crash plays a built-in one.
import {go, keepAddress} from '../address.js';
import {element, fill} from '../dom.js';
import {formatSeconds, createTimeline} from './timeline.js';
import {showRun} from './view.js';

const lessons = {
  election: ['An election', 'Five nodes start. There is no leader yet.'],
  crash: ['The leader crashes', 'The others notice it, and continue without losing anything.'],
  partition: ['The network splits', 'Two sides, but only one can decide. What happens to the writes of the other?'],
};

/** The options of `aq simulate` that can be in the address. */
const options = ['seed', 'nodes', 'duration', 'faults'];

/** Shows the simulator in `root`. Returns a function that closes it. */
export function open(root, parameters) {
  const stopped = new AbortController();
  let closeRun = () => {};
  const given = Object.fromEntries(parameters);
  const lesson = lessons[given.lesson];
  const stage = element('div', {class: 'page'});
  const styled = new Promise(resolve => {
    root.append(element('link', {rel: 'stylesheet', href: 'replay/replay.css', onload: resolve, onerror: resolve}));
  });
  root.append(stage);

  async function show() {
    await styled;
    if (lesson) {
      fill(stage, heading(lesson[0], lesson[1]), otherLessons(given.lesson), element('div', {class: 'page run'}));
      play((await import(`./lesson-${given.lesson}.js`)).default, {speed: 1 / 30, hidden: []});
    } else if (given.seed) {
      fill(stage, heading(`Seed ${given.seed}`, 'Running the simulator …'));
      const recording = await readRun(given, stopped.signal);
      fill(stage,
        heading(`Seed ${given.seed}`,
          [aboutRun(given, recording), ' ', !recording.reason && element('span', {class: 'tag good'}, 'All guarantees hold')]),
        recording.reason && violation(recording), element('div', {class: 'page run'}));
      const at = recording.reason && !given.from ? recording.end - 100000 : null;
      play(recording, {speed: 1 / 300, hidden: ['heartbeat', 'other'], at, overview: wholeRun(given, recording)});
    } else {
      fill(stage,
        heading('Watch nodes agree', 'These are recordings of the real nodes, in a simulated network and in virtual time.'),
        otherLessons(), seedForm(given));
    }
  }

  function play(recording, settings) {
    if (stopped.signal.aborted) return;
    const [at, count] = given.at >= 0 ? [Math.round(given.at * 1000), Number(given.events) || undefined] : [settings.at];
    closeRun = showRun(stage.querySelector('.run'), recording, {...settings, at, count},
      (time, events) => keepAddress({...given, at: Math.floor(time) / 1000, events}));
  }

  show().catch(error => {
    if (!stopped.signal.aborted) fill(stage, heading(lesson?.[0] ?? `Seed ${given.seed}`, null), problem(error, given), otherLessons());
  });
  return () => {
    stopped.abort();
    closeRun();
  };
}

const heading = (title, text) => element('div', null, element('h1', null, title), text && element('p', {class: 'muted'}, text));

/** Links to the lessons. While a lesson is open, only their titles are shown. */
const otherLessons = current => element('nav', {class: current ? 'lessons short' : 'lessons', 'aria-label': 'Recorded runs'},
  Object.entries(lessons).map(([lesson, [title, text]]) =>
    element('a', {class: 'card', href: `#/replay?lesson=${lesson}`, 'aria-current': lesson === current && 'page'},
      element('strong', null, title), !current && element('span', {class: 'muted'}, text))));

function seedForm({seed = ''}) {
  const input = element('input', {name: 'seed', inputmode: 'numeric', pattern: '[0-9]{1,20}', required: true, value: seed, size: 12});
  return element('form', {class: 'card', onsubmit: event => {
    event.preventDefault();
    go('replay', {seed: input.value});
  }},
  element('h2', null, 'Any other run'),
  element('p', null, 'The simulator tests whole clusters under random faults. A seed determines everything that happens.'),
  element('div', {class: 'toolbar'}, element('label', {class: 'choice'}, 'Seed', input), element('button', {class: 'primary'}, 'Run')));
}

class NoSimulator extends Error {}

async function readRun(given, signal) {
  const query = new URLSearchParams([...options, 'from', 'length'].filter(name => given[name]).map(name => [name, given[name]]));
  const response = await fetch(`simulator/run?${query}`, {signal});
  const isRecording = response.headers.get('Content-Type')?.startsWith('application/json');
  if (response.ok && isRecording) return await response.json();
  if (response.status === 404 || response.ok) throw new NoSimulator();
  throw new Error(await response.text());
}

function problem(error, given) {
  if (!(error instanceof NoSimulator)) return element('p', {class: 'card error', role: 'alert'}, error.message);
  const words = options.filter(name => given[name]).map(name => `--${name} ${given[name]}`).join(' ');
  return element('section', {class: 'card'},
    element('h2', null, 'A node cannot run the simulator'),
    element('p', null, 'Run this command on your computer. It opens this page with the run:'),
    element('pre', null, element('code', null, `aq simulate ${words} --view`)));
}

function aboutRun({nodes, duration = 30, faults = 'all'}, {slices, end}) {
  const [first, last] = [slices[0]?.at ?? 0, Math.min(end, (slices.at(-1)?.at ?? 0) + 1e6)];
  const described = faults === 'none'
    ? 'no faults'
    : `${/^[\d.]+$/.test(duration) ? `${duration} s` : duration} of faults${faults === 'all' ? '' : `: ${faults.replaceAll(',', ', ')}`}`;
  const size = nodes ? `${nodes} nodes` : 'As many nodes as the seed chooses';
  return `${size}, ${described}. `
    + `This part shows ${formatSeconds(first, 0)} to ${formatSeconds(last, 1)} of ${formatSeconds(end, 1)}.`;
}

const violation = ({guarantee, reason, end}) => element('p', {class: 'card violation', role: 'alert'},
  element('strong', null, `${guarantee} is violated at ${formatSeconds(end)}. `), reason.replace(`${guarantee}: `, ''));

const markTexts = {
  lead: node => `${node} becomes the leader`, stop: node => `${node} stops`, start: node => `${node} starts`, fail: node => `${node} fails`,
  pause: node => `${node} is paused`, disk: node => `the disk of ${node} changes`,
  cut: () => 'the network is cut', heal: () => 'the network recovers',
};

/** A slider that selects which part of the run to load. */
function wholeRun(given, {marks, slices, end}) {
  const from = slices[0]?.at ?? 0;
  const last = (slices.at(-1)?.at ?? 0) + 1e6;
  if (from === 0 && last >= end) return null;
  const texts = marks.map(({at, is, node}) => ({at, kind: is === 'lead' ? 'election' : 'fault', text: markTexts[is](node)}));
  const timeline = createTimeline('Start of the visible range', {begin: 0, end}, texts, () => {});
  timeline.root.addEventListener('change', event =>
    go('replay', {...given, at: null, events: null, from: Math.floor(event.target.value / 1e6)}));
  timeline.show(from);
  timeline.highlight(from, Math.min(last, end));
  return element('div', {class: 'whole'}, 'The whole run. Move the slider to see another part.', timeline.root);
}
