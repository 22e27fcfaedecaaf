// Describes each kind of message between nodes.

/** The categories by which the user can filter messages and events. */
export const topics = {
  election: 'Elections',
  log: 'Log',
  heartbeat: 'Heartbeats',
  other: 'Requests and others',
};

const entries = count => count === 1 ? '1 entry' : `${count} entries`;

/** For each kind: its topic, the label beside its dot, and the rest of a sentence that starts with the sender's name. */
const kinds = {
  RequestVote: {
    topic: 'election',
    label: sent => sent.isPreVote ? 'would you?' : 'vote?',
    text: (sent, to) => sent.isPreVote
      ? `asks ${to}: would you vote for me in term ${sent.term}?`
      : `asks ${to} for a vote in term ${sent.term}.`,
  },
  RequestVoteReply: {
    topic: 'election',
    label: sent => sent.isGranted ? 'yes' : 'no',
    text: (sent, to) => sent.isPreVote
      ? `answers ${to}: ${sent.isGranted ? 'yes, I would' : 'no, I would not'}.`
      : sent.isGranted ? `sends its vote in term ${sent.term} to ${to}.` : `refuses to vote for ${to} in term ${sent.term}.`,
  },
  TimeoutNow: {topic: 'election', label: () => 'take over', text: (_, to) => `asks ${to} to take over as the leader.`},
  AppendEntries: {
    topic: 'log',
    label: sent => sent.count ? entries(sent.count) : 'compare',
    text: (sent, to) => sent.count
      ? `sends ${sent.count === 1 ? `entry ${sent.index + 1}` : `entries ${sent.index + 1} to ${sent.index + sent.count}`} to ${to}.`
      : `asks ${to}: is your entry ${sent.index} of term ${sent.indexTerm}?`,
  },
  AppendEntriesReply: {
    topic: 'log',
    label: sent => sent.isGranted ? 'stored' : 'no match',
    text: (sent, to) => sent.isGranted
      ? `tells ${to} that it has stored everything up to entry ${sent.index}.`
      : `tells ${to} that their logs differ at entry ${sent.index}.`,
  },
  Heartbeat: {topic: 'heartbeat', label: () => 'alive', text: (_, to) => `sends a heartbeat to ${to}.`},
  HeartbeatReply: {topic: 'heartbeat', label: () => 'ok', text: (_, to) => `responds to the heartbeat of ${to}.`},
  Introduction: {topic: 'other', label: () => 'hello', text: (_, to) => `introduces itself to ${to}.`},
  RequestBatch: {
    topic: 'other',
    label: sent => sent.count ? 'request' : 'response',
    text: (sent, to) => sent.count
      ? `forwards ${sent.count === 1 ? 'a request' : `${sent.count} requests`} to ${to}.`
      : `responds to forwarded requests from ${to}.`,
  },
  Forward: {topic: 'other', label: () => 'request', text: (_, to) => `forwards a client's request to ${to}.`},
  ForwardReply: {topic: 'other', label: () => 'response', text: (_, to) => `responds to a forwarded request from ${to}.`},
  SnapshotOffer: {topic: 'log', label: () => 'snapshot', text: (_, to) => `offers a snapshot to ${to}.`},
  SnapshotChunk: {topic: 'log', label: () => 'snapshot', text: (_, to) => `sends a part of a snapshot to ${to}.`},
  SnapshotProgress: {topic: 'log', label: () => 'received', text: (_, to) => `tells ${to} how much of the snapshot it has.`},
};

const unknown = {topic: 'other', label: sent => sent.kind, text: (sent, to) => `sends ${to} a message of the kind ${sent.kind}.`};

const getKind = message => kinds[message.kind] ?? unknown;

export const getTopic = message => getKind(message).topic;

export const getLabel = message => getKind(message).label(message);

/** Returns a sentence without the sender's name. */
export const describeMessage = (message, to) => getKind(message).text(message, to);
