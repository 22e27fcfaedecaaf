// Reads and writes the URL fragment, which names a page and its parameters.

/** @typedef {Record<string, string | number | boolean | null | undefined>} PageParameters */

/**
 * Opens a page: go('keys', {prefix: 'a'}). Parameters that are null or empty are left out.
 * @param {string} route
 * @param {PageParameters} [parameters]
 */
export function go(route, parameters) {
  location.hash = formatHash(route, parameters);
}

/**
 * Updates the parameters in the URL without reloading the page.
 * @param {PageParameters} [parameters]
 */
export function keepAddress(parameters) {
  history.replaceState(null, '', formatHash(readAddress().route, parameters));
}

/** @returns {{route: string, parameters: URLSearchParams}} */
export function readAddress() {
  const [route = '', query = ''] = location.hash.replace(/^#\/?/, '').split(/\?(.*)/s);
  return {route, parameters: new URLSearchParams(query)};
}

/**
 * @param {string} route
 * @param {PageParameters} [parameters]
 * @returns {string}
 */
function formatHash(route, parameters) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(parameters ?? {})) {
    if (value !== null && value !== undefined && value !== '') query.append(name, String(value));
  }
  const text = query.toString();
  return `#/${route}${text && `?${text}`}`;
}
