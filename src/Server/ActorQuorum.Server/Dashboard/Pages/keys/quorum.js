// Disables the buttons that change keys or leases while the node has no quorum.
import {ApiError, callWithoutLogin, unauthenticated, userMissing} from '../api.js';
import {element} from '../dom.js';
import {repeat} from '../live.js';

const periodSeconds = 2;
const timeoutMs = 8000;
const unavailable = 14;

let hasQuorum = true;

/**
 * Creates a button for an action that needs a quorum.
 * @param {Record<string, unknown>} attributes
 * @param {string} label
 * @returns {HTMLButtonElement}
 */
export const changeButton = (attributes, label) => element('button', {...attributes, 'data-change': true, disabled: !hasQuorum}, label);

/**
 * Keeps the buttons up to date until the signal is aborted.
 * @param {AbortSignal} signal
 * @returns {HTMLElement} A notice that is shown while the buttons are disabled.
 */
export function followQuorum(signal) {
  const notice = element('p', {class: 'card warning no-quorum', role: 'status'},
    'This node is not responding, or has no contact with a majority of the cluster. '
    + 'This page is showing the last known state and is read-only.');
  show(true);
  follow();
  return notice;

  /** @param {boolean} value */
  function show(value) {
    hasQuorum = notice.hidden = value;
    for (const button of document.querySelectorAll('[data-change]')) button.toggleAttribute('disabled', !value);
  }

  function follow() {
    const loggedOut = new AbortController();
    repeat(async (/** @type {AbortSignal} */ turn) => {
      try {
        const status = await callWithoutLogin('v3/maintenance/status', {}, AbortSignal.any([turn, AbortSignal.timeout(timeoutMs)]));
        show(Boolean(status.leader));
      } catch (error) {
        if (turn.aborted) throw error;

        // A refusal says nothing about the quorum. The page's own calls ask for a login.
        const code = error instanceof ApiError ? error.code : 0;
        show(code !== 0 && code !== unavailable);
        if (code === unauthenticated || code === userMissing) {
          loggedOut.abort();
          addEventListener('user', follow, {once: true, signal});
        }
      }

      return loggedOut.signal.aborted ? 0 : periodSeconds;
    }, AbortSignal.any([signal, loggedOut.signal]));
  }
}
