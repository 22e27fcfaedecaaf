// A recorded run: its events, its messages, and the state of the cluster after each event.
import {logAfter} from './log.js';
import {getTopic} from './messages.js';
import {describeEvents} from './sentences.js';

/**
 * Prepares a recording (RunRecording.cs). All times are microseconds of virtual time.
 * @returns {begin, end, events, states, messages, lines}: `states[i]` is the state before event i. States use structural sharing.
 * A line is a sentence that describes one event or a group of related events.
 */
export function load(recording) {
  const {slices, end: runEnd, reason} = recording;
  const events = [];
  const states = [];
  const traffic = createTraffic();
  let state = {nodes: {}, cuts: [], caption: null};
  let pauses = [];
  let isGap = true;

  function add(event) {
    // The recording has no resume events, so add one for each pause that has ended.
    const ended = pauses.filter(({at}) => at <= event.at);
    pauses = pauses.filter(({at}) => at > event.at);
    for (const resume of ended) if (state.nodes[resume.node].pausedUntil === resume.at) add(resume);
    if (event.is === 'pause') pauses.push({at: event.until, is: 'resume', node: event.node});
    traffic.note(event, events.length);
    events.push(event);
    states.push(state);
    state = apply(state, event);
  }

  for (const slice of slices) {
    if (isGap) {
      state = initialState(slice.state);
      pauses = slice.state.nodes.filter(node => node.pausedUntil).map(node => ({at: node.pausedUntil, is: 'resume', node: node.name}));
    }

    isGap = slice.isFull;
    for (const event of slice.events) add(event);
  }

  const begin = events[0]?.at ?? 0;
  const end = Math.min(runEnd, (slices.at(-1)?.at ?? 0) + 1e6);
  if (reason && end === runEnd) add({at: end, is: 'broken', text: reason});
  states.push(state);
  return {begin, end, events, states, ...traffic.end(events), lines: createLines(events, states)};
}

/** Returns the number of events at or before `time`. */
export function countAt(events, time) {
  let [low, high] = [0, events.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (events[middle].at <= time) low = middle + 1;
    else high = middle;
  }

  return low;
}

/** Collects the messages. Each is in flight between the event indexes `first` and `last`. */
function createTraffic() {
  const messages = [];
  const inFlight = new Map();

  function arrive(message, index, isLost) {
    [message.last, message.isLost] = [index, isLost];
    inFlight.delete(message.id);
  }

  function note(event, index) {
    if (event.is === 'send') {
      const message = {...event, topic: getTopic(event.message), first: index, last: Infinity, isLost: event.due === undefined};
      messages.push(message);
      if (!message.isLost) inFlight.set(event.id, message);
    } else if (event.is === 'arrive' || event.is === 'lose') {
      const message = inFlight.get(event.id);
      if (message) arrive(message, index, event.is === 'lose');
    } else if (event.is === 'stop' || event.is === 'fail') {
      const name = event.node.name ?? event.node;
      for (const message of [...inFlight.values()]) if (message.to === name) arrive(message, index, true);
    }
  }

  function end(events) {
    const flights = messages.filter(message => message.due).map(message => message.due - message.at).sort((a, b) => a - b);
    const longest = messages.reduce(
      (max, message) => Math.max(max, (events[message.last]?.at ?? message.due ?? message.at) - message.at), 0);
    return {messages, usualFlight: flights[flights.length >> 1] ?? 1000, longestFlight: longest};
  }

  return {note, end};
}

function initialState({nodes, cuts}) {
  return {nodes: Object.fromEntries(nodes.map(node => [node.name, node])), cuts: cuts.map(([from, to]) => ({from, to})), caption: null};
}

/** Returns the state after an event. Events carry absolute values, not deltas, so applying one twice is harmless. */
function apply(state, event) {
  const change = (name, values) => ({...state, nodes: {...state.nodes, [name]: {...state.nodes[name], ...values}}});
  switch (event.is) {
    case 'say': return {...state, caption: event.text};
    case 'role': return change(event.node, {role: event.role, term: event.term, leader: event.leader});
    case 'vote': return change(event.node, {term: event.term, vote: event.vote});
    case 'members': return change(event.node, {voters: event.voters});
    case 'commit': return change(event.node, {commit: event.commit});
    case 'log': return change(event.node, logAfter(state.nodes[event.node], event));
    case 'pause': return change(event.node, {pausedUntil: event.until});
    case 'resume': return change(event.node, {pausedUntil: undefined});
    case 'fail': return change(event.node, {role: undefined});
    case 'start':
      return {...state, nodes: {...state.nodes, [event.node.name]: {...event.node, role: 'Follower', commit: event.node.start}}};
    case 'stop':
    case 'disk': return {...state, nodes: {...state.nodes, [event.node.name]: event.node}};
    case 'cut': return {...state, cuts: [...state.cuts, event]};
    case 'heal': return {...state, cuts: []};
    default: return state;
  }
}

/** Builds the lines of the event list. A broadcast becomes one line, and so do all the cuts of one partition. */
function createLines(events, states) {
  const lines = [];
  let open = null;
  for (const [index, event] of events.entries()) {
    const key = event.is === 'send' ? JSON.stringify([event.at, event.from, event.message]) : event.is === 'cut' ? event.at : null;
    if (key !== null && open?.key === key) {
      open.events.push(event);
      open.last = index;
      continue;
    }

    open = {key, events: [event], first: index, last: index};
    lines.push(open);
  }

  return lines.flatMap(line => {
    const description = describeEvents(line.events, states[line.first], states[line.last + 1]);
    return description ? [{at: line.events[0].at, last: line.last, event: line.events[0], ...description}] : [];
  });
}
