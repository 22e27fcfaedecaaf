// The table of members.
import {element} from './dom.js';
import {memberPageUrl} from './links.js';
import {count, duration, milliseconds, size} from './units.js';

/**
 * MemberOverview in overview.proto. Fields that are zero, false or empty are missing.
 * @typedef {object} Member
 * @property {string} id
 * @property {string} role
 * @property {string} [name]
 * @property {string} [peer]
 * @property {string} [client]
 * @property {boolean} [answers]
 * @property {string} [version]
 * @property {string} [uptime_ms]
 * @property {string} [lag]
 * @property {string} [free_bytes]
 * @property {number} [flush_p99_ms]
 * @property {string} [state_size_bytes]
 * @property {string} [store_size_bytes]
 * @property {string} [silent_ms]
 * @property {number} [supported_level]
 */

/**
 * The fields of ClusterOverview that describe the members.
 * @typedef {object} Overview
 * @property {string} node
 * @property {string} [leader]
 * @property {Member[]} [members]
 * @property {number} [requests_per_second]
 * @property {boolean} [embedded]
 */

const columns = ['Behind', 'Flush (p99)', 'Free disk', 'Store', 'In memory', 'Up for', 'Version', 'Max. level'];

/** @type {Record<string, string>} */
const roleClasses = {leader: 'accent', unreachable: 'bad', silent: 'bad', candidate: 'warn'};

/**
 * The name of a member, or its id while it has not started.
 * @param {Member} member
 */
export const memberName = member => member.name || member.id;

/**
 * Returns a link to a member's page, or only its name if the page's address is unknown.
 * @param {Member} member
 * @param {Overview} overview
 */
export function memberLink(member, overview) {
  const href = memberPageUrl(member, overview);
  return href ? element('a', {href}, memberName(member)) : memberName(member);
}

/**
 * @param {Overview} overview
 * @param {Record<string, unknown>} change The attributes of the buttons that need a quorum.
 */
export function renderMembers(overview, change) {
  return [
    element('h2', null, 'Members'),
    element('div', {class: 'wide'}, element('table', {class: 'members'},
      element('thead', null, element('tr', null,
        ['Name', 'Role', 'Addresses'].map(title => element('th', {scope: 'col'}, title)),
        columns.map(title => element('th', {scope: 'col', class: 'number'}, title)),
        element('th', {scope: 'col'}, element('span', {class: 'hidden'}, 'Actions')))),
      element('tbody', null, (overview.members ?? []).map(member => renderRow(member, overview, change))))),
  ];
}

/**
 * @param {Member} member
 * @param {Overview} overview
 * @param {Record<string, unknown>} change
 */
function renderRow(member, overview, change) {
  const name = memberName(member);
  return element('tr', {'data-member': name},
    element('th', {scope: 'row'},
      member.id === overview.node ? [name, ' ', element('span', {class: 'here'}, 'this node')] : memberLink(member, overview)),
    element('td', null, element('span', {class: `tag ${roleClasses[member.role] ?? ''}`}, member.role)),
    element('td', {class: 'addresses'},
      element('dl', null, renderAddress('peer', member.peer), renderAddress('client', member.client))),
    member.answers
      ? describe(member, overview).map((text, i) => element('td', {class: 'number', 'data-label': columns[i]}, text))
      : element('td', {colspan: columns.length, class: 'muted'},
        member.silent_ms ? `no response for ${duration(member.silent_ms)}` : 'no response'),
    element('td', {class: 'buttons'},
      member.role === 'follower' && overview.leader &&
        element('button', {'data-action': 'lead', 'data-id': member.id, ...change}, 'Make leader'),
      element('button', {'data-action': 'remove', 'data-id': member.id, ...change}, 'Remove')));
}

/**
 * @param {string} kind
 * @param {string | undefined} address
 */
const renderAddress = (kind, address) => [element('dt', null, kind), element('dd', {class: 'mono'}, address ?? '–')];

/**
 * Returns one text for each of `columns`.
 * @param {Member} member
 * @param {Overview} overview
 */
function describe(member, overview) {
  // The members respond at slightly different times, so under load some always appear to lag a little.
  const lag = Number(member.lag ?? 0);
  const isBehind = lag > Math.max(10, overview.requests_per_second ?? 0);
  return [
    isBehind ? `${count(lag)} entries` : 'no',
    milliseconds(member.flush_p99_ms),
    member.free_bytes ? size(member.free_bytes) : '–',
    size(member.store_size_bytes ?? 0),
    size(member.state_size_bytes ?? 0),
    duration(member.uptime_ms ?? 0),
    member.version,
    String(member.supported_level ?? '–'),
  ];
}
