// Shows a run: the picture, its controls, the list of events, and the logs.
import {element, fill} from '../dom.js';
import {createHistory} from './eventlist.js';
import {createLogs} from './logtable.js';
import {topics} from './messages.js';
import {createPlayer} from './player.js';
import {load} from './run.js';
import {createStage} from './stage.js';
import {createTimeline, formatSeconds} from './timeline.js';

const speeds = [
  [1 / 1000, '1000 times slower'], [1 / 300, '300 times slower'], [1 / 100, '100 times slower'], [1 / 30, '30 times slower'],
  [1 / 10, '10 times slower'], [1 / 3, '3 times slower'], [1, 'real speed'],
];
const restMilliseconds = 200;

/**
 * Shows a recording in `root`.
 * @param settings.at The start time in microseconds, or null.
 * @param settings.count Optional. The number of events to apply, which selects among events with the same time.
 * @param settings.hidden The topics that are initially hidden.
 * @param settings.overview An element to show below the timeline.
 * @param onRest Called with the time and the event count when playback stops.
 * @returns A function that closes the view.
 */
export function showRun(root, recording, {at, count, speed, hidden, overview}, onRest) {
  const run = load(recording);
  const hiddenTopics = new Set(hidden);
  const isShown = topic => !hiddenTopics.has(topic);
  const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');
  const stage = createStage(() => player.redraw());
  const logs = createLogs();
  const player = createPlayer(run, isShown, draw);
  const history = createHistory(run.lines, isShown, player.goTo);
  const marks = run.lines.filter(line => line.isKey && line.topic !== 'story')
    .map(line => ({at: line.at, kind: line.topic, text: line.text}));
  const timeline = createTimeline('Time', run, marks, player.seek);
  const clock = element('output', {class: 'clock'});
  const caption = element('p', {class: 'said', role: 'status'});
  const playButton = element('button', {type: 'button', class: 'primary play', onclick: player.toggle}, 'Play');
  const speedChoice = element('select', {'aria-label': 'Speed', onchange: () => player.speed = Number(speedChoice.value)},
    speeds.map(([value, name]) => element('option', {value}, name)));
  player.speed = speed;
  speedChoice.value = speed;
  let rested = null;
  let resting = 0;

  function draw() {
    const state = run.states[player.count];
    const prefersReducedMotion = player.prefersReducedMotion = reducedMotion.matches;
    const isMoving = stage.draw(state, prefersReducedMotion ? [] : player.inFlight(), prefersReducedMotion);
    logs.draw(state);
    history.draw(player.lineAt(player.count));
    timeline.show(player.time);
    clock.value = formatSeconds(player.time);
    if (caption.textContent !== (state.caption ?? '')) fill(caption, state.caption);
    playButton.textContent = player.isPlaying ? 'Pause' : 'Play';
    if (player.isStill() && rested !== momentKey(player)) {
      rested = momentKey(player);

      // Debounce: dragging the slider fires on every frame, and browsers rate-limit URL changes.
      clearTimeout(resting);
      resting = setTimeout(onRest, restMilliseconds, player.time, player.count);
    }

    return isMoving;
  }

  const choices = Object.entries(topics).map(([topic, name]) => element('label', {class: `choice topic ${topic}`},
    element('input', {type: 'checkbox', checked: isShown(topic), onchange: event => {
      if (event.target.checked) hiddenTopics.delete(topic);
      else hiddenTopics.add(topic);
      history.draw(player.lineAt(player.count), true);
      player.redraw();
    }}), name));

  fill(root,
    element('section', {class: 'theatre', 'aria-label': 'Replay'},
      element('div', {class: 'card scene'}, caption, stage.root, element('div', {class: 'toolbar topics'}, choices)),
      element('div', {class: 'card told'}, element('h2', null, 'What just happened'), history.root),
      element('div', {class: 'card controls'},
        element('div', {class: 'toolbar'},
          playButton,
          element('button', {type: 'button', onclick: () => player.step(-1)}, 'Back'),
          element('button', {type: 'button', onclick: () => player.step(1)}, 'Next'),
          speedChoice, clock,
          element('span', {class: 'muted keys'},
            'Space plays and pauses. ← and → go to the next event, or with Shift to the next election or fault.')),
        timeline.root,
        overview)),
    element('section', {class: 'card'}, element('h2', null, 'Logs'), logs.root,
      element('p', {class: 'muted legend'},
        'Each box is an entry with the term in which a leader created it. '
        + 'Filled: the node knows that it is committed. Striped: only in a snapshot.')));

  function press(event) {
    if (event.target.closest?.('.whole, dialog')) return;
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    if (event.target.matches?.('select, textarea, input:not([type=range], [type=checkbox])')) return;
    const isOnButton = event.target.matches?.('button, a, summary, input[type=checkbox]');
    if (event.key === ' ' && !isOnButton) player.toggle();
    else if (event.key === 'ArrowRight') player.step(1, event.shiftKey);
    else if (event.key === 'ArrowLeft') player.step(-1, event.shiftKey);
    else if (event.key === 'Home') player.seek(run.begin);
    else if (event.key === 'End') player.seek(run.end);
    else return;
    event.preventDefault();
  }

  document.addEventListener('keydown', press);
  player.seek(at ?? run.begin, count);
  rested = momentKey(player);
  return () => {
    clearTimeout(resting);
    document.removeEventListener('keydown', press);
    player.close();
    stage.close();
    logs.close();
  };
}

const momentKey = ({time, count}) => `${time} ${count}`;
