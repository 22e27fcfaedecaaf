// Routes by the URL fragment: #/keys?prefix=a opens keys/keys.js with the parameter prefix=a.
import {readAddress} from './address.js';
import {hostSessionEnded, logIn, logOut, user} from './api.js';
import {element, fill} from './dom.js';
import {explain} from './errors.js';

const pages = {
  '': () => import('./cluster.js'),
  keys: () => import('./keys/keys.js'),
  leases: () => import('./keys/leases.js'),
  journal: () => import('./journal/journal.js'),
  replay: () => import('./replay/replay.js'),
};

const main = document.getElementById('main');
let close = null;
let opened = 0;

function read() {
  const {route, parameters} = readAddress();
  return {route: route in pages ? route : '', parameters};
}

/** Closes the page, so that it makes no more requests. */
function clear() {
  opened++;
  close?.();
  close = null;
  showUser();
}

async function show() {
  clear();
  const turn = opened;
  const {route, parameters} = read();
  for (const link of document.querySelectorAll('nav a')) {
    if (link.hash === `#/${route}`) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }

  try {
    const page = await pages[route]();
    if (turn !== opened) return;
    const root = element('div', {class: `page ${route || 'cluster'}`});
    fill(main, root);
    close = page.open(root, parameters);
  } catch (error) {
    if (turn === opened) fill(main, element('p', {class: 'error', role: 'alert'}, `This page cannot be shown: ${error.message}`));
  }
}

function showUser() {
  const name = user();
  fill(document.getElementById('user'), name && [name, ' ', element('button', {class: 'plain', onclick: leave}, 'Log out')]);
}

function showLoggedOut() {
  clear();
  fill(main, element('section', {class: 'card content'},
    element('p', null, 'You are logged out.'), element('button', {onclick: logIn}, 'Log in')));
}

async function leave() {
  try {
    await logOut();
  } catch (error) {
    main.append(element('p', {class: 'error', role: 'alert'},
      `This tab has forgotten your login, but the cluster could not end it. ${explain(error).message} `
      + "Log out on the other members' pages too. A login that is not used expires."));
  }
}

addEventListener('hashchange', show);
addEventListener('session-ended', showLoggedOut);
addEventListener('session-started', show);
addEventListener('host-session-ended', () => {
  clear();
  fill(main, element('p', {class: 'card error', role: 'alert'}, hostSessionEnded));
});

// The Back button can restore a page from memory, whose session may have ended since.
addEventListener('pagehide', () => {
  clear();
  fill(main);
});
addEventListener('pageshow', event => event.persisted && show());
show();
