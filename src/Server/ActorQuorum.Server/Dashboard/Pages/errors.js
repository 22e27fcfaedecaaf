// Translates server errors into messages that explain what happened and what to do.

/** gRPC's UNAUTHENTICATED status code. */
export const unauthenticated = 16;

/** The status code that etcd returns for a call without a user. */
export const userMissing = 3;

const texts = {
  'no leader': 'The cluster has no leader, because too few members can reach each other. Nothing was changed.',
  'request timed out': 'The cluster did not respond in time. Check the Cluster tab, and try again.',
  'request timed out, possibly due to previous leader failure':
    'The request timed out. The change may still take effect, so check the result before you try again.',
  'user name is empty': 'Log in to see this.',
  'permission denied': 'You do not have permission to do this. A user with the role root can grant it: aq role grant.',
  'mvcc: database space exceeded': 'The store is full, or a disk is nearly full. You can still read and delete keys.',
  'request is too large': 'The value is too large for this cluster (limits.request-size).',
  'requested lease not found': 'The lease no longer exists.',
  'authentication failed, invalid user ID or password': 'The name or the password is wrong.',
  'too many requests': 'The node is overloaded. Nothing was changed, so try again.',
  'leader changed': 'The leader has just changed. Nothing was changed, so try again.',
  'server stopped': 'This node is stopping. Open the page of another member.',
  'corrupt cluster': 'The members disagree about the data, so the cluster rejects this request. The Cluster tab says what to do.',
  'mvcc: required revision has been compacted': 'This revision has already been compacted.',
  'Peer URLs already exists': 'A member already has this name or one of these addresses. Choose others, or remove that member first.',
  'given member URLs are invalid': 'The name or an address is invalid. Write each address as host:port.',
  'member not found': 'This member has already been removed.',
  'another membership change is in progress': 'Another change of the members is in progress. Try again when it has finished.',
  're-configuration failed due to not enough started members':
    'Too few running members would remain for a majority. Start the members that are down first.',
  'not leader': 'This node is no longer the leader. Try again on the page of the new leader.',
  'bad leader transferee': 'Only a member that votes can become the leader. Wait until it has caught up.',
  'request timed out, leader transfer took too long': 'The member did not take over in time. Check that it is healthy, and try again.',
};

/** Replaces the error's message with a friendlier one, and returns the error. */
export function explain(error) {
  error.message = texts[error.message] ?? error.message;
  return error;
}

/** Whether a call failed because of missing permissions. */
export const isDenied = error => error.code === 7;

/** The retry delay in seconds. It is an hour if the user is not logged in or lacks permission. */
export const retryAfter = error => isDenied(error) || [userMissing, unauthenticated].includes(error.code) ? 3600 : 3;

export const isCompacted = error => error.code === 11;
