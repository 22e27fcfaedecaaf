// Starts the page of `aq simulate --view`, which has no cluster to show.
if (!location.hash) history.replaceState(null, '', '#/replay');
await import('./app.js');
