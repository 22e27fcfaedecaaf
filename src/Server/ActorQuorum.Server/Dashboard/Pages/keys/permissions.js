// After a permission error, shows which keys the user may read.
import {call, user} from '../api.js';
import {element} from '../dom.js';
import {folderOf, pageAddress, parentFolders, prefixEnd, nameNodes} from './names.js';

/** Renders links to the keys that the user may read. Returns null if the permissions cannot be loaded. */
export async function readableRanges() {
  try {
    const {roles = []} = await call('v3/auth/user/get', {name: user()});
    const answers = await Promise.all(roles.map(role => call('v3/auth/role/get', {role})));
    const ranges = answers.flatMap(answer => answer.perm ?? []).filter(permission => permission.permType !== 'WRITE');
    return ranges.length === 0
      ? element('p', null, 'You do not have permission to read any keys. A user with the role root can grant it: aq role grant.')
      : element('p', null, 'You can read: ', ranges.map(range => [createLink(atob(range.key), atob(range.range_end ?? '')), ' ']));
  } catch {
    return null;
  }
}

function createLink(key, end) {
  const link = (keys, ...text) => element('a', {href: pageAddress('keys', keys)}, nameNodes(key), text);
  if (end === '') return link({prefix: folderOf(key), first: key, end: `${key}\0`, key});
  if (end === prefixEnd(key)) return link({prefix: key}, '…');
  const prefix = parentFolders(key).findLast(folder => end.startsWith(folder));
  return link({prefix, first: key, end}, end === '\0' ? ' and all later keys' : [' up to ', nameNodes(end)]);
}
