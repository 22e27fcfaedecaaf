// The first screen: whether the cluster is healthy, and what to do if not.
import {ApiError, isLoggingIn, stream, unauthenticated} from './api.js';
import {addMember, compact, handOver, memberName, memberPageUrl, removeMember, takeSnapshot} from './actions.js';
import {element, fill, patch, svg} from './dom.js';
import {pause} from './live.js';

const retryMs = 1000;
const silenceSeconds = 10;
const maxRates = 120;

const healthClasses = {HEALTH_GOOD: 'good', HEALTH_IMPAIRED: 'warn', HEALTH_BAD: 'bad'};

/** Shows the cluster in `root`. Returns a function that closes it. */
export function open(root) {
  const parts = {
    health: part('health'), numbers: part('numbers'), members: part('card'), elections: part('card'), actions: part('toolbar'),
  };
  const rates = [];
  let overview = null;
  let stop = null;
  fill(root, parts.health, parts.numbers, parts.members, parts.actions, parts.elections);
  fill(parts.health, element('p', {class: 'muted'}, 'Connecting to the node …'));

  function show(next) {
    overview = next;
    if ('requests_per_second' in next) rates.push(next.requests_per_second);
    if (rates.length > maxRates) rates.shift();
    patch(parts.health, renderHealth(next));
    patch(parts.numbers, renderNumbers(next, rates));
    patch(parts.members, renderMembers(next));
    patch(parts.elections, renderElections(next));
  }

  fill(parts.actions, renderActions());
  root.addEventListener('click', event => {
    const button = event.target.closest('button[data-action]');
    if (button?.dataset.action === 'log-in') followIfVisible();
    if (button && overview) act(button.dataset, overview);
  });

  async function follow(signal) {
    while (!signal.aborted) {
      try {
        await readOverviews(show, signal);
      } catch (error) {
        if (signal.aborted) return;
        patch(parts.health, renderConnectionError(error, overview));
        if (error.code === unauthenticated) return;
      }

      await pause(retryMs, signal);
    }
  }

  // Stream only while the tab is visible, because browsers allow only six connections per server.
  function followIfVisible() {
    stop?.abort();
    stop = null;
    if (document.hidden) return;
    stop = new AbortController();
    follow(stop.signal);
  }

  document.addEventListener('visibilitychange', followIfVisible);
  followIfVisible();
  return () => {
    document.removeEventListener('visibilitychange', followIfVisible);
    stop?.abort();
  };
}

/** Reads about one overview per second. Times out on silence, because the stream just hangs if the node's machine crashes. */
async function readOverviews(onOverview, signal) {
  const silence = new AbortController();
  let timer = 0;
  const listen = () => {
    clearTimeout(timer);
    timer = setTimeout(() => isLoggingIn() ? listen() : silence.abort(), silenceSeconds * 1000);
  };
  listen();
  try {
    await stream('v3/actorquorum/overview', {}, overview => {
      listen();
      onOverview(overview);
    }, AbortSignal.any([signal, silence.signal]));
  } finally {
    clearTimeout(timer);
  }

  if (silence.signal.aborted) throw new ApiError(`It has sent nothing for ${silenceSeconds} seconds.`, 0);
}

function act({action, id}, overview) {
  const find = memberId => (overview.members ?? []).find(member => member.id === memberId);
  const self = find(overview.node);
  switch (action) {
    case 'lead': return handOver(find(id), find(overview.leader), overview.leader === overview.node);
    case 'remove': return removeMember(find(id));
    case 'add': return addMember(self?.client || 'ADDRESS');
    case 'snapshot': return takeSnapshot(self?.name || 'node');
    case 'compact': return compact(overview.revision ?? 0);
  }
}

const part = name => element('section', {class: name});

/** Only the headline is a live region, so that screen readers do not announce the numbers that change every second. */
const headline = (mood, text) => element('h1', {class: mood, 'aria-live': 'polite'}, text);

function renderHealth(overview) {
  return [
    headline(healthClasses[overview.health] ?? 'warn', overview.headline),
    element('p', null, overview.explanation),
    overview.notices && element('ul', {class: 'notices'}, overview.notices.map(notice =>
      element('li', {class: healthClasses[notice.severity]}, element('strong', null, notice.problem), ' ', notice.remedy))),
  ];
}

function renderConnectionError(error, overview) {
  if (error.code === unauthenticated)
    return [headline('warn', 'Log in to see this cluster'), element('button', {class: 'primary', 'data-action': 'log-in'}, 'Log in')];
  const isRefused = error.code > 0;
  return [
    headline('bad', isRefused ? 'The node denied access to this page' : 'This node is not responding'),
    element('p', null, error.message),
    !isRefused && overview && element('p', {class: 'muted'},
      'The page reconnects automatically. Until then, all values below are out of date. Other nodes: ',
      (overview.members ?? []).filter(member => member.id !== overview.node && member.client)
        .map((member, i) => [i > 0 && ', ', linkTo(member)])),
  ];
}

function renderNumbers(overview, rates) {
  const leader = (overview.members ?? []).find(member => member.id === overview.leader);
  return [
    number('Leader', leader ? memberName(leader) : 'none',
      `${overview.led_ms ? `for ${duration(overview.led_ms)}, ` : ''}term ${overview.term ?? 0}`),
    number('Requests', 'requests_per_second' in overview ? `${count(overview.requests_per_second)}/s` : '–', sparkline(rates)),
    number('Write time (p99)', milliseconds(overview.write_p99_ms)),
    number('Revision', count(overview.revision ?? 0), `feature level ${overview.feature_level}`),
  ];
}

const number = (name, value, detail) =>
  element('div', {class: 'card'},
    element('h2', null, name), element('p', {class: 'value'}, value), detail && element('div', {class: 'muted'}, detail));

function sparkline(rates) {
  if (rates.length < 2) return null;
  const max = Math.max(...rates, 1);
  const points = rates.map((rate, i) => `${(i * 100 / (rates.length - 1)).toFixed(1)},${(20 - rate * 19 / max).toFixed(1)}`);
  return svg('svg', {class: 'sparkline', viewBox: '0 0 100 21', preserveAspectRatio: 'none', 'aria-hidden': 'true'}, 
    svg('polygon', {points: `0,21 ${points.join(' ')} 100,21`}), svg('polyline', {points: points.join(' ')}));
}

const columns = ['Behind', 'Flush (p99)', 'Free disk', 'Store', 'Up for', 'Version', 'Max. level'];

function renderMembers(overview) {
  const members = overview.members ?? [];
  return [
    element('h2', null, 'Members'),
    element('div', {class: 'wide'}, element('table', {class: 'members'},
      element('thead', null, element('tr', null,
        ['Name', 'Role'].map(title => element('th', {scope: 'col'}, title)),
        columns.map(title => element('th', {scope: 'col', class: 'number'}, title)),
        element('th', {scope: 'col'}, element('span', {class: 'hidden'}, 'Actions')))),
      element('tbody', null, members.map(member => renderRow(member, overview))))),
  ];
}

function renderRow(member, overview) {
  const name = memberName(member);
  const tag = {leader: 'accent', unreachable: 'bad', silent: 'bad', candidate: 'warn'}[member.role];

  // The members respond at slightly different times, so under load some always appear to lag a little.
  const lag = Number(member.lag ?? 0);
  const isBehind = lag > Math.max(10, overview.requests_per_second ?? 0);
  const cells = member.answers
    ? [
        isBehind ? `${count(lag)} entries` : 'no',
        milliseconds(member.flush_p99_ms),
        member.free_bytes ? size(member.free_bytes) : '–',
        size(member.state_size_bytes ?? 0),
        duration(member.uptime_ms ?? 0),
        member.version,
        String(member.supported_level ?? '–'),
      ].map((text, i) => element('td', {class: 'number', 'data-label': columns[i]}, text))
    : [element('td', {colspan: columns.length, class: 'muted'},
      member.silent_ms ? `no answer for ${duration(member.silent_ms)}` : 'no answer')];
  return element('tr', {'data-member': name},
    element('th', {scope: 'row'}, member.id === overview.node ? [name, element('span', {class: 'here'}, ' this node')] : linkTo(member)),
    element('td', null, element('span', {class: `tag ${tag ?? ''}`}, member.role)),
    cells,
    element('td', {class: 'buttons'},
      member.role === 'follower' && overview.leader &&
        element('button', {'data-action': 'lead', 'data-id': member.id}, 'Make leader'),
      element('button', {'data-action': 'remove', 'data-id': member.id}, 'Remove')));
}

/** Returns a link to a member's page, or only its name if it has no client address. */
function linkTo(member) {
  const name = memberName(member);
  return member.client ? element('a', {href: memberPageUrl(member)}, name) : name;
}

function renderElections(overview) {
  const elections = overview.elections ?? [];
  return [
    element('h2', null, 'Elections'),
    elections.length === 0
      ? element('p', {class: 'muted'}, 'None since these nodes were started.')
      : element('ol', {class: 'elections'}, elections.map(election =>
        element('li', null,
          element('span', {class: 'muted'}, `${duration(election.age_ms ?? 0)} ago`),
          element('span', null, election.leader ? [element('strong', null, election.leader), ' became leader'] : 'No leader was elected',
            election.cause && `: ${election.cause}`, element('span', {class: 'muted'}, ` (term ${election.term})`))))),
  ];
}

const renderActions = () => [
  element('button', {'data-action': 'add'}, 'Add a member'),
  element('button', {'data-action': 'snapshot'}, 'Save a snapshot'),
  element('button', {'data-action': 'compact'}, 'Compact'),
];

const count = value => Math.round(Number(value)).toLocaleString('en');

function milliseconds(value) {
  if (value === undefined) return '–';
  return value < 10 ? `${value.toFixed(1)} ms` : value < 1000 ? `${Math.round(value)} ms` : `${(value / 1000).toFixed(1)} s`;
}

function size(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let [value, at] = [Number(bytes), 0];
  while (value >= 1000 && at < units.length - 1) [value, at] = [value / 1024, at + 1];
  return `${value < 10 && at > 0 ? value.toFixed(1) : Math.round(value)} ${units[at]}`;
}

function duration(ms) {
  const seconds = Math.floor(Number(ms) / 1000);
  if (seconds < 100) return `${seconds} s`;
  if (seconds < 6000) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86400)} days`;
}
