// Translates server errors into messages that explain what happened and what to do.
import {unauthenticated, userMissing} from './api.js';

const texts = {
  'no leader': 'The cluster has no leader, because too few members can reach each other. Nothing was changed.',
  'request timed out': 'The cluster did not respond in time.',
  'request timed out, possibly due to previous leader failure':
    'The request timed out. The change may still take effect, so check the result before you try again.',
  'user name is empty': 'Log in to see this.',
  'permission denied': 'You do not have permission to do this.',
  'mvcc: database space exceeded': 'The store is full, or a disk is nearly full. You can still read and delete keys.',
  'request is too large': 'The value is too large for this cluster (limits.request-size).',
  'requested lease not found': 'The lease no longer exists.',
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
