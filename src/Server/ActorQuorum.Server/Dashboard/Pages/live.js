// Keeps a page up to date while its tab is visible. A hidden tab sends no requests, because browsers limit connections per server.
import {stream} from './api.js';
import {explain} from './errors.js';

const maxEvents = 300;
const second = 1000;
const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');

/**
 * Calls `turn` repeatedly until the signal is aborted.
 * @param turn Receives a signal that is also aborted when the page is hidden. Returns the seconds until the next call.
 */
export async function repeat(turn, signal) {
  while (!signal.aborted) {
    const hidden = new AbortController();
    const check = () => document.hidden && hidden.abort();
    const cancellation = AbortSignal.any([signal, hidden.signal]);
    document.addEventListener('visibilitychange', check);
    check();
    try {
      if (!cancellation.aborted) await pause(await turn(cancellation) * second, cancellation);
    } catch (error) {
      if (!cancellation.aborted) throw error;
    } finally {
      document.removeEventListener('visibilitychange', check);
    }

    if (document.hidden) await untilVisible(signal);
  }
}

/**
 * Watches a range of keys, and calls `onEvents` with the events in each watch response.
 * @returns Whether the watch was stopped because changes arrive too fast to display.
 */
export async function watch(range, onEvents, signal) {
  const busy = new AbortController();
  let [since, events] = [performance.now(), 0];
  try {
    await stream('v3/watch', {create_request: range}, result => {
      if (result.canceled) throw new Error(result.cancel_reason || 'Cannot resume the watch: its revision has been compacted.');
      const now = performance.now();
      if (now - since > second) [since, events] = [now, 0];
      events += result.events?.length ?? 0;
      if (events > maxEvents) busy.abort();
      else if (result.events) onEvents(result.events);
    }, AbortSignal.any([signal, busy.signal]));
  } catch (error) {
    throw explain(error);
  }

  return busy.signal.aborted;
}

/** Briefly highlights a changed element. */
export function mark(node) {
  node.animate(
    [{backgroundColor: 'var(--changed)'}, {backgroundColor: 'transparent'}],
    {duration: 2500, easing: reducedMotion.matches ? 'steps(1, end)' : 'ease-in'});
}

/** Waits until the time has elapsed or the signal is aborted. */
export function pause(milliseconds, signal) {
  return new Promise(resolve => {
    const end = () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, milliseconds);
    signal.addEventListener('abort', end);
  });
}

function untilVisible(signal) {
  return new Promise(resolve => {
    const cancellation = new AbortController();
    const check = () => {
      if (document.hidden && !signal.aborted) return;
      cancellation.abort();
      resolve();
    };
    document.addEventListener('visibilitychange', check, {signal: cancellation.signal});
    signal.addEventListener('abort', check, {signal: cancellation.signal});
    check();
  });
}
