// Calls the node: etcd's v3 API as JSON. All paths are relative, so the page works below any prefix.
import {keepAddress} from './address.js';
import {confirm, element} from './dom.js';
import {explain, unauthenticated, userMissing} from './errors.js';

const tokenName = 'actorquorum.token';
const userName = 'actorquorum.user';
const logOutMs = 10_000;
export const hostSessionEnded = 'Your session has expired. Reload this page.';
const lost = 'The node is not responding. It may have stopped, or the network may be down.';

/** A refused or failed call. `code` is gRPC's status code, or 0 if there was no answer. */
export class ApiError extends Error {
  constructor(message, code) {
    super(message.replace(/^(etcdserver|actorquorum): /, ''));
    this.name = 'ApiError';
    this.code = code;
  }
}

/**
 * Posts a JSON body and returns the response: call('v3/kv/range', {key: toBase64('a')}). 64-bit numbers are strings. Fields that are
 * zero or false are omitted.
 */
export async function call(path, body, signal) {
  return await withUser(async () => {
    const response = await post(path, body, signal);
    return await read(response);
  });
}

/** Like `call`, but fails instead of asking for a login if nobody is logged in. */
export const callWithoutLogin = async (path, body, signal) =>
  user() === null ? await read(await post(path, body, signal)) : await call(path, body, signal);

/**
 * Reads a stream with one JSON document per line, until the stream ends or the signal is aborted.
 * @param onDocument Called with each `result`. If it returns a promise, that is awaited before the next document.
 */
export async function stream(path, body, onDocument, signal) {
  try {
    await withUser(async () => {
      const response = await post(path, body, signal);
      if (!response.ok) await read(response);
      for await (const line of createLines(response.body)) {
        const {result, error} = JSON.parse(line);
        if (error) throw new ApiError(error.message, error.grpc_code);
        await onDocument(result);
      }
    });
  } catch (error) {
    if (!signal?.aborted) throw error;
  }
}

/** The name of the user who is logged in, or null. */
export const user = () => sessionStorage.getItem(userName);

/** Ends the session in this tab at once, and then the user's sessions on the pages of all members. */
export async function logOut() {
  const request = post('v3/actorquorum/logout', {}, AbortSignal.timeout(logOutMs));
  endSession();
  forgetAddress();
  try {
    await read(await request);
  } catch (error) {
    if (error.code !== unauthenticated) throw error;
  }
}

/** Forgets the token. The 'session-ended' event makes the page discard everything that it has read. */
function endSession() {
  sessionStorage.removeItem(tokenName);
  sessionStorage.removeItem(userName);
  dispatchEvent(new Event('session-ended'));
}

/** The address names the key or the persistence ID that was open. */
const forgetAddress = () => keepAddress({});

export function toBase64(value) {
  const bytes = typeof value === 'string' ? new TextEncoder().encode(value) : value;
  let binary = '';
  for (let at = 0; at < bytes.length; at += 0x8000) binary += String.fromCharCode(...bytes.subarray(at, at + 0x8000));
  return btoa(binary);
}

/** Decodes base64 to bytes. An omitted JSON field (undefined) decodes to an empty array. */
export function fromBase64(text) {
  return Uint8Array.from(atob(text ?? ''), character => character.charCodeAt(0));
}

/** Returns bytes as text, or null if they are not text. */
export function decodeText(bytes) {
  try {
    const text = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(bytes);
    return /[\u0000-\u0008\u000b\u000c\u000e-\u001f]/.test(text) ? null : text;
  } catch {
    return null;
  }
}

async function post(path, body, signal) {
  const token = sessionStorage.getItem(tokenName);
  const headers = {'Content-Type': 'application/json', ...token && {Authorization: token}};
  let response;
  try {
    response = await fetch(path, {method: 'POST', headers, body: JSON.stringify(body ?? {}), redirect: 'manual', signal});
  } catch (error) {
    if (signal?.aborted) throw error;
    throw new ApiError(lost, 0);
  }

  // A host application with its own authentication redirects to its login page, or responds with a bare 401.
  if (response.type === 'opaqueredirect' || (response.status === 401 && !response.headers.get('Content-Type')?.includes('json'))) {
    dispatchEvent(new Event('host-session-ended'));
    throw new ApiError(hostSessionEnded, userMissing);
  }

  return response;
}

async function read(response) {
  const text = await response.text();
  let answer;
  try {
    answer = JSON.parse(text);
  } catch {
    throw new ApiError(text.trim() || `The node returned HTTP status ${response.status}.`, 0);
  }

  if (!response.ok) throw new ApiError(answer.message ?? answer.error?.message ?? text, answer.code ?? answer.error?.grpc_code ?? 0);
  return answer;
}

async function* createLines(body) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let pieces = [];
  try {
    for (;;) {
      const {value, done} = await reader.read().catch(() => {
        throw new ApiError(lost, 0);
      });
      if (done) return;
      const lines = value.split('\n');
      pieces.push(lines[0]);
      for (const next of lines.slice(1)) {
        const line = pieces.join('');
        pieces = [next];
        if (line) yield line;
      }
    }
  } finally {
    reader.cancel().catch(() => {});
  }
}

/** Runs a call. If it requires authentication, prompts the user to log in and retries. */
async function withUser(run) {
  for (;;) {
    const [token, name] = [sessionStorage.getItem(tokenName), user()];
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof ApiError && needsLogin(error, token))) throw error;
      await (sessionStorage.getItem(tokenName) === token ? logIn() : login);

      // Never repeat one user's request in the name of another.
      if (user() === null || (name !== null && user() !== name)) throw new ApiError('This cluster requires a login.', unauthenticated);
    }
  }
}

/** etcd has three errors that require a login: the token is missing, is invalid, or predates a change to the users. */
function needsLogin(error, token) {
  return error.code === unauthenticated
    || error.message === 'revision of auth store is old'
    || !token && error.message === 'user name is empty';
}

let login = null;

export const isLoggingIn = () => login !== null;

/** Concurrent calls share one login dialog. */
export function logIn() {
  return login ??= replaceSession().finally(() => login = null);
}

/** An open dialog can hold both what the last user has read and what they have typed, so it returns only for that user. */
async function replaceSession() {
  const previous = user();
  const dialogs = [...document.querySelectorAll('dialog')];
  for (const dialog of dialogs) dialog.hidden = true;
  if (previous !== null) endSession();
  await askForUser(previous);
  const isOtherUser = previous !== null && user() !== previous;
  for (const dialog of dialogs) {
    if (isOtherUser) dialog.close();
    else dialog.hidden = false;
  }

  if (isOtherUser) forgetAddress();
  if (user() !== null) dispatchEvent(new Event('session-started'));
}

function askForUser(previous) {
  const name = element('input', {name: 'username', autocomplete: 'username', required: true, autofocus: true, value: previous ?? ''});
  const password = element('input', {name: 'password', type: 'password', autocomplete: 'current-password', required: true});
  return confirm('Log in', [
    element('p', null, 'This cluster requires a login.'),
    element('label', null, 'Name', name),
    element('label', null, 'Password', password),
  ], {
    label: 'Log in',
    changesNothing: true,
    run: async () => {
      const request = {name: name.value, password: password.value, endsAtLogout: true};
      const answer = await post('v3/auth/authenticate', request).then(read).catch(error => Promise.reject(explain(error)));
      sessionStorage.setItem(tokenName, answer.token);
      sessionStorage.setItem(userName, name.value);
    },
  });
}
