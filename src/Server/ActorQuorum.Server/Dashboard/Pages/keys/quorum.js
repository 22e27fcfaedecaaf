// Disables the buttons that change keys or leases while the node has no quorum.
import {ApiError, callWithoutLogin} from '../api.js';
import {element} from '../dom.js';
import {unauthenticated, userMissing} from '../errors.js';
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
  const needsLogin = new AbortController();
  show(true);
  repeat(turn, AbortSignal.any([signal, needsLogin.signal]));
  return notice;

  /** @param {boolean} value */
  function show(value) {
    hasQuorum = notice.hidden = value;
    for (const button of document.querySelectorAll('[data-change]')) button.toggleAttribute('disabled', !value);
  }

  /** @param {AbortSignal} stop */
  async function turn(stop) {
    try {
      const status = await callWithoutLogin('v3/maintenance/status', {}, AbortSignal.any([stop, AbortSignal.timeout(timeoutMs)]));
      show(Boolean(status.leader));
    } catch (error) {
      if (stop.aborted) throw error;

      // A refusal says nothing about the quorum. The page's own calls ask for a login, which opens the page again.
      const code = error instanceof ApiError ? error.code : 0;
      show(code !== 0 && code !== unavailable);
      if (code === unauthenticated || code === userMissing) needsLogin.abort();
    }

    return needsLogin.signal.aborted ? 0 : periodSeconds;
  }
}
