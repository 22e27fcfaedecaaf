// The first screen: whether the cluster is healthy, and what to do if not.
import {ApiError, isLoggingIn, stream} from './api.js';
import {addMember, compact, handOver, removeMember, takeSnapshot} from './actions.js';
import {createCharts} from './charts/charts.js';
import {element, fill, patch, svg} from './dom.js';
import {unauthenticated} from './errors.js';
import {memberPageUrl} from './links.js';
import {pause} from './live.js';
import {memberLink, memberName, renderMembers} from './members.js';
import {count, duration, milliseconds} from './units.js';

const retryMs = 1000;
const silenceSeconds = 10;
const maxRates = 120;

const healthClasses = {HEALTH_GOOD: 'good', HEALTH_IMPAIRED: 'warn', HEALTH_BAD: 'bad'};

/** Shows the cluster in `root`. Returns a function that closes it. */
export function open(root) {
  const parts = {
    health: part('health'), numbers: part('numbers'), members: part('card'), elections: part('card'), actions: part('toolbar'),
  };
  const charts = createCharts();
  const rates = [];
  let overview = null;
  let stop = null;
  fill(root, parts.health, parts.numbers, parts.members, parts.actions, charts.node, parts.elections);
  fill(parts.health, element('p', {class: 'muted'}, 'Connecting to the node …'));

  function show(next) {
    overview = next;
    if ('requests_per_second' in next) rates.push(next.requests_per_second);
    if (rates.length > maxRates) rates.shift();
    patch(parts.health, renderHealth(next));
    patch(parts.numbers, renderNumbers(next, rates));
    patch(parts.elections, renderElections(next));
    showActions(true);
    charts.add(next.history ?? []);
    if (next.cluster_name) document.title = `${next.cluster_name} · ActorQuorum`;
  }

  /** Draws the parts that have buttons. Every action except a snapshot needs a leader. */
  function showActions(isConnected) {
    const canChange = isConnected && overview.leader && overview.members?.some(member => member.id === overview.node);
    const reason = !canChange && overview && (isConnected ? 'Changes need a quorum with a leader.' : 'Actions need this node.');
    const change = {disabled: !canChange, title: reason};
    if (overview) patch(parts.members, renderMembers(overview, change));
    patch(parts.actions, renderActions(change, isConnected), reason && element('span', {class: 'muted'}, reason));
  }

  showActions(false);
  root.addEventListener('click', event => {
    const button = event.target.closest('button[data-action]');
    if (button?.dataset.action === 'log-in') followIfVisible();
    if (button && overview) act(button.dataset, overview);
  });

  async function follow(signal) {
    while (!signal.aborted) {
      try {
        charts.restart();
        await readOverviews(show, signal);
      } catch (error) {
        if (signal.aborted) return;
        patch(parts.health, renderConnectionError(error, overview));
        showActions(false);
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
    await stream('v3/actorquorum/overview', {history: true}, overview => {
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
  const leader = find(overview.leader);
  switch (action) {
    case 'lead': return handOver(find(id), leader, leader === self, leader && memberPageUrl(leader, overview));
    case 'remove': return removeMember(find(id));
    case 'add': return addMember(self?.client || 'ADDRESS');
    case 'snapshot': return takeSnapshot(self?.name || 'node');
    case 'compact': return compact(overview.revision ?? 0);
  }
}

const part = name => element('section', {class: name});

/** Only the headline is a live region, so that screen readers do not announce the numbers that change every second. */
const headline = (mood, text) => element('h1', {class: mood, 'aria-live': 'polite'}, text);

const renderName = overview => element('p', {class: 'name muted'},
  overview?.cluster_name && ['Cluster ', element('strong', null, element('bdi', null, overview.cluster_name))]);

function renderHealth(overview) {
  return [
    renderName(overview),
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
    renderName(overview),
    headline('bad', isRefused ? 'The node denied access to this page' : 'This node is not responding'),
    element('p', null, error.message),
    !isRefused && overview && element('p', {class: 'muted'},
      'The page reconnects automatically. Until then, all values below are out of date. Other nodes: ',
      (overview.members ?? []).filter(member => member.id !== overview.node && member.client)
        .map((member, i) => [i > 0 && ', ', memberLink(member, overview)])),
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

const renderActions = (change, isConnected) => [
  element('button', {'data-action': 'add', ...change}, 'Add a member'),
  element('button', {'data-action': 'snapshot', disabled: !isConnected}, 'Save a snapshot'),
  element('button', {'data-action': 'compact', ...change}, 'Compact'),
];
