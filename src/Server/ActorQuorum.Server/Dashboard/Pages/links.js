// Finds the pages of the other members.

/**
 * The address of another member's page, or null if it is unknown.
 * @param {import('./members.js').Member} member
 * @param {import('./members.js').Overview} overview
 * @returns {string | null}
 */
export function memberPageUrl(member, overview) {
  const other = parse(member.client);
  if (!other) return null;
  if (!overview.embedded) return other.href;

  // In a program's own web server, the client address may accept only gRPC. Assume only that all members are set up like this one.
  const own = parse(overview.members?.find(({id}) => id === overview.node)?.client);
  if (own?.port !== location.port) {
    if (own?.hostname !== location.hostname || own.port !== other.port) return null;
    other.port = location.port;
  }

  other.pathname = location.pathname;
  return other.href;
}

/** @param {string | undefined} address A host and a port. */
function parse(address) {
  if (!address) return null;
  try {
    return new URL(`${location.protocol}//${address}`);
  } catch {
    return null;
  }
}
