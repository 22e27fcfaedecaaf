// After a permission error, shows which keys the user may read.
import {call, user} from '../api.js';
import {element} from '../dom.js';
import {pageAddress, prefixEnd, nameNodes} from './names.js';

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
  const isPrefix = end === prefixEnd(key);
  return element('a', {href: pageAddress('keys', isPrefix ? {prefix: key} : {prefix: key, key})}, nameNodes(key), isPrefix && '…');
}
