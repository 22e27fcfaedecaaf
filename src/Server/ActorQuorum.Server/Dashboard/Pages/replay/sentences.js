// Describes the events of a run in sentences, for people who are learning how consensus works.
import {lastIndex} from './log.js';
import {describeMessage, getTopic} from './messages.js';

const listFormat = new Intl.ListFormat('en-GB');
const byNumber = new Intl.Collator('en', {numeric: true});

/** Returns names as text: "n1, n2 and n3". */
const formatList = names => listFormat.format(names.toSorted(byNumber.compare));

/**
 * Describes an event, or several simultaneous events of the same kind.
 * @returns {text, topic, isKey}, or null if the event is not worth showing. Key events are leader changes, faults and recoveries.
 */
export function describeEvents(events, before, after) {
  const event = events[0];
  const describer = describers[event.is];
  const description = describer?.(event, before, after, events);
  return typeof description === 'string'
    ? {text: description, topic: topicsByEvent[event.is] ?? 'fault', isKey: !(event.is in topicsByEvent)}
    : description ?? null;
}

const topicsByEvent = {role: 'election', vote: 'election', log: 'log', commit: 'log'};

/** Injected faults and operator actions, keyed by the names passed to RunRecorder.Disturbed. */
const faults = {
  'hand-over': node => `${node} is asked to transfer its leadership.`,
  'stop': node => `${node} is asked to stop.`,
  'flush-fails': node => `The next write to the disk of ${node} will fail.`,
  'full-disk': node => `The disk of ${node} is nearly full.`,
  'flip-bit': node => `A bit flips in the memory of ${node}.`,
  'damage-values': node => `A value file of ${node} is corrupted.`,
  'hung-disk': node => `The disk of ${node} hangs.`,
  'old-copy': node => `An older copy replaces the data directory of ${node}.`,
  'stalled-actor': node => `An actor of ${node} stalls.`,
  'wall-clock': node => `The wall clock of ${node} is set to a wrong time.`,
};

const disks = {
  wipe: node => `The disk of ${node} is lost. It gets an empty one.`,
  reset: node => `The data of ${node} is reset.`,
  solo: node => `${node} leaves, and continues as a single-node cluster.`,
};

const describers = {
  say: ({text}) => ({text, topic: 'story', isKey: true}),
  send({from, message}, before, after, events) {
    const lost = events.filter(event => event.due === undefined).map(event => event.to);
    const loss = lost.length === 0 ? ''
      : lost.length === events.length ? ' This message is lost.'
      : ` The message to ${formatList(lost)} is lost.`;
    return {text: `${from} ${describeMessage(message, formatList(events.map(event => event.to)))}${loss}`, topic: getTopic(message)};
  },
  role: event => {
    const text = roleText(event);
    return text && {text, topic: 'election', isKey: event.role === 'Leader' || event.was === 'Leader'};
  },
  vote({node, term, vote}, before) {
    if (before.nodes[node].vote === vote && before.nodes[node].term === term) return null;
    if (vote === node) return `${node} votes for itself in term ${term}.`;
    if (vote) return `${node} votes for ${vote} in term ${term}.`;
    return term > before.nodes[node].term ? `${node} enters term ${term}.` : null;
  },
  log: ({node, from, start, isReset, terms}, before) => logText(before.nodes[node], from, start, isReset, terms),
  commit({node, commit}, before, after) {
    const {role, commit: known = 0} = before.nodes[node];
    if (commit <= known) return null;
    return role === 'Leader'
      ? `${node} commits ${range(known + 1, commit)}: a majority has stored ${commit === known + 1 ? 'it' : 'them'}.`
      : `${node} learns that everything up to entry ${commit} is committed.`;
  },
  start: ({node}) => `${node.name} starts with what is on its disk.`,
  stop: ({node}, before) => before.nodes[node.name]?.role ? `${node.name} stops. It loses everything that is not on its disk.` : null,
  disk: ({what, node}) => disks[what](node.name),
  fail: ({node, text}) => `${node} stops itself: ${text}`,
  pause: ({node, at, until}) => `${node} is paused for ${milliseconds(until - at)}.`,
  resume: ({node}) => `${node} continues.`,
  broken: ({text}) => `The run ends here, because a guarantee is violated. ${text}`,
  fault: ({what, node}) => (faults[what] ?? (() => `${node}: ${what}`))(node),
  cut: (event, before, after, events) => cutText(after, events),
  heal: () => 'The network recovers.',
  members: ({node, voters, isJoint}, before, after) => after.nodes[node].role === 'Leader' && `${before.nodes[node].voters}` !== `${voters}`
    ? {text: `${node} uses the voters ${formatList(voters)}${isJoint ? ' in two groups, and needs a majority of each' : ''}.`, topic: 'log'}
    : null,
};

function roleText({node, role, was, term, leader, cause, other, silence, votes}) {
  switch (cause) {
    case 'LeaderSilent':
      if (role === 'Follower') return `${node} stops waiting for its unresponsive leader.`;
      return other
        ? `${node} has heard nothing from ${other} for ${milliseconds(silence)}. It asks whether it could win an election.`
        : `${node} has no leader. It asks whether it could win an election.`;
    case 'PreVotesWon': return `${node} could win, and becomes a candidate in term ${term}.`;
    case 'HandedOver': return `${node} becomes a candidate in term ${term}, because of a leadership transfer.`;
    case 'VotesWon': return `${node} leads term ${term}, with the votes of ${formatList(votes)}.`;
    case 'ElectionLost': return `${node} does not get a majority.`;
    case 'LeaderHeard': return `${node} follows ${leader}, the leader of term ${term}.`;
    case 'QuorumLost': return `${node} steps down, because it no longer hears from a majority.`;
    case 'Detached': return `${node} is not a voter, and steps down.`;
    case 'HigherTerm':
      return was === 'Follower' ? null
        : `${node} hears of term ${term} from ${other}, and ${was === 'Leader' ? 'steps down' : 'abandons its election'}.`;
    default: return `${node} is now ${role} in term ${term}.`;
  }
}

function logText(node, from, start, isReset, terms) {
  const {name, role} = node;
  if (isReset) return `${name} replaces its log with a snapshot up to entry ${start}.`;
  const last = lastIndex(node);
  const count = terms.reduce((sum, [, length]) => sum + length, 0);
  const removed = from && from <= last ? `removes ${range(from, last)}, which the leader does not have` : null;
  const added = count > 0 ? `${role === 'Leader' ? 'appends' : 'receives'} ${range(from, from + count - 1)}` : null;
  if (!removed && !added) return start ? `${name} no longer needs the entries up to ${start}, because it has a snapshot.` : null;
  return `${name} ${[removed, added].filter(Boolean).join(', and ')}.`;
}

function cutText(state, events) {
  const sides = findSides(state);
  if (sides.length > 1) return `The network splits: ${sides.map(formatList).join(' | ')}.`;
  return events.map(({from, to}) => `Messages from ${from} to ${to} are lost from now on.`).join(' ');
}

/** Returns the groups of nodes that can reach each other in at least one direction. */
export function findSides({nodes, cuts}) {
  const isCut = new Set(cuts.map(({from, to}) => `${from} ${to}`));
  const left = new Set(Object.keys(nodes));
  const sides = [];
  for (const first of Object.keys(nodes)) {
    if (!left.delete(first)) continue;
    const side = [first];
    for (const node of side) {
      for (const other of [...left]) {
        if (isCut.has(`${node} ${other}`) && isCut.has(`${other} ${node}`)) continue;
        left.delete(other);
        side.push(other);
      }
    }

    sides.push(side);
  }

  return sides;
}

const range = (first, last) => first === last ? `entry ${first}` : `entries ${first} to ${last}`;

const milliseconds = time => time < 10000 ? `${(time / 1000).toFixed(1)} ms` : `${Math.round(time / 1000)} ms`;
