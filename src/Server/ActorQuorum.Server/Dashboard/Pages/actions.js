// Operator actions. Each asks for confirmation. docs/operate/security.md lists the required permissions.
import {ApiError, call, fromBase64, stream} from './api.js';
import {confirm, element} from './dom.js';
import {explain, isDenied} from './errors.js';
import {memberName} from './members.js';

/** Transfers leadership to a member. If this node is not the leader, the dialog links to the leader's page instead. */
export function handOver(member, leader, isHere, leaderUrl) {
  const name = memberName(member);
  if (!isHere) {
    const text = `Only the leader can transfer its leadership. Open ${memberName(leader)}'s page, and try again there.`;
    return confirm(`Make ${name} the leader?`, text, {
      label: leaderUrl ? `Open ${memberName(leader)}'s page` : 'Close',
      run: () => leaderUrl && location.assign(leaderUrl),
    });
  }

  return confirm(`Make ${name} the leader?`, 'Clients wait for a moment while the leadership changes.', {
    label: 'Transfer leadership',
    run: () => administrate('v3/maintenance/transfer-leadership', {targetID: member.id}),
  });
}

export function removeMember(member) {
  return confirm(`Remove ${memberName(member)} from the cluster?`, 'Its process keeps running, but rejects requests. Stop it afterwards.', {
    label: 'Remove',
    danger: true,
    run: () => administrate('v3/cluster/member/remove', {ID: member.id}),
  });
}

export function addMember(known) {
  const name = element('input', {required: true, placeholder: 'n4', autofocus: true});
  const peer = element('input', {required: true, placeholder: '10.0.0.4:7101', pattern: '.+:[0-9]+', title: 'host:port'});
  const client = element('input', {required: true, placeholder: '10.0.0.4:2391', pattern: '.+:[0-9]+', title: 'host:port'});
  return confirm('Add a member', [
    element('label', null, 'Name', name),
    element('label', null, 'Address for the other members', peer),
    element('label', null, 'Address for clients', client),
    element('p', {class: 'muted'}, 'The new member can vote once it has caught up. After adding it, run this on its machine:'),
    element('pre', null, `aq run -c FILE --join ${known}`),
  ], {
    label: 'Add',
    run: () => administrate('v3/cluster/member/add', {
      name: name.value, peerURLs: [`http://${peer.value}`], clientURL: `http://${client.value}`,
    }),
  });
}

export function compact(revision) {
  return confirm('Delete old versions?', `The history of all keys up to revision ${revision} will be deleted. Current values are kept.`, {
    label: 'Compact',
    danger: true,
    run: () => administrate('v3/kv/compaction', {revision}),
  });
}

export function takeSnapshot(node) {
  const cancellation = new AbortController();
  const progress = element('progress', {max: 1, hidden: true});
  return confirm('Save a snapshot?', [
    element('p', null, 'The file contains all keys, leases and users, as stored on this node. Keep it safe.'),
    progress,
  ], {
    label: 'Save',
    changesNothing: true,
    run: async () => {
      const pieces = [];
      let [read, left] = [0, 0];
      progress.hidden = false;
      await inPlainWords(() => stream('v3/maintenance/snapshot', {}, piece => {
        const bytes = fromBase64(piece.blob);
        pieces.push(bytes);
        read += bytes.length;
        left = Number(piece.remaining_bytes ?? 0);
        progress.value = read / (read + left);
      }, cancellation.signal));
      if (cancellation.signal.aborted) return;
      if (read === 0 || left > 0) throw new ApiError('The download was incomplete. Try again.', 0);
      save(new Blob(pieces), `${node}-${new Date().toISOString().slice(0, 19).replaceAll(':', '')}.snap`);
    },
  }).finally(() => cancellation.abort());
}

const administrate = (path, body) => inPlainWords(() => call(path, body));

/** Rewords errors for the page, because some server messages are written for the command line. */
async function inPlainWords(run) {
  try {
    return await run();
  } catch (error) {
    if (isDenied(error) && error.message.startsWith('while there are no users'))
      throw new ApiError(
        'Without authentication, this works only on the host that runs the node. Open this page there, or enable authentication.',
        error.code);
    if (isDenied(error) && error.message === 'permission denied')
      throw new ApiError('Only a user with the role root can do this.', error.code);
    throw explain(error);
  }
}

function save(blob, name) {
  const url = URL.createObjectURL(blob);
  element('a', {href: url, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(url), 60000);
}
