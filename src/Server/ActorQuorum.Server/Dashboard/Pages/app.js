// Routes by the URL fragment: #/keys?prefix=a opens keys/keys.js with the parameter prefix=a.
import {readAddress} from './address.js';
import {logOut, user} from './api.js';
import {element, fill} from './dom.js';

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

async function show() {
  const turn = ++opened;
  const {route, parameters} = read();
  for (const link of document.querySelectorAll('nav a')) {
    if (link.hash === `#/${route}`) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }

  close?.();
  close = null;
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
  fill(document.getElementById('user'), name && [name, ' ', element('button', {class: 'plain', onclick: logOut}, 'Log out')]);
}

addEventListener('hashchange', show);
addEventListener('user', showUser);
showUser();
show();
