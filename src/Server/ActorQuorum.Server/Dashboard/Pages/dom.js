// Builds DOM elements. Strings always become text nodes, because names and keys can contain markup.

/**
 * Creates an element: element('button', {class: 'primary', onclick: save}, 'Save').
 * An attribute that is null or false is left out. Children are strings, numbers, nodes or lists of them; null and false are skipped.
 * Pass styles as an object, because the content security policy forbids style attributes: {style: {width: '40%', '--step': 3}}.
 */
export const element = (tag, attributes, ...children) => build(document.createElement(tag), attributes, children);

/** Like `element`, but for SVG. */
export const svg = (tag, attributes, ...children) =>
  build(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

/** Replaces all children of a node. */
export function fill(node, ...children) {
  node.replaceChildren();
  append(node, children);
  return node;
}

/**
 * Updates the children of a node in place, which preserves the focus and the selection. Use it for live data. Reused elements keep
 * their old listeners, so attach listeners to `node` and check event.target.
 */
export function patch(node, ...children) {
  const next = document.createDocumentFragment();
  append(next, children);
  synchronize(node, next);
}

function synchronize(node, next) {
  const before = [...node.childNodes];
  const after = [...next.childNodes];
  after.forEach((child, i) => {
    const current = before[i];
    if (!current) {
      node.append(child);
    } else if (current.nodeName !== child.nodeName) {
      current.replaceWith(child);
    } else if (child instanceof Text) {
      if (current.data !== child.data) current.data = child.data;
    } else {
      for (const {name} of [...current.attributes]) if (!child.hasAttribute(name)) current.removeAttribute(name);
      for (const {name, value} of child.attributes) if (current.getAttribute(name) !== value) current.setAttribute(name, value);
      synchronize(current, child);
    }
  });
  before.slice(after.length).forEach(child => child.remove());
}

function build(created, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value === null || value === undefined || value === false || name === 'value') continue;
    if (name.startsWith('on')) created.addEventListener(name.slice(2), value);
    else if (name === 'style') for (const [property, setting] of Object.entries(value)) created.style.setProperty(property, setting);
    else created.setAttribute(name, value === true ? '' : value);
  }

  append(created, children);

  // Set the value last, because a <select> ignores it until its options have been added.
  if (attributes?.value !== undefined && attributes.value !== null) created.value = attributes.value;
  return created;
}

function append(node, children) {
  for (const child of children.flat(Infinity)) {
    if (child === null || child === undefined || child === false) continue;
    node.append(child instanceof Node ? child : String(child));
  }
}

/**
 * Asks for confirmation, then runs an action. The dialog stays open while the action runs, and shows any error.
 * @param title A question, such as "Delete the key?".
 * @param text A string, a node, or a list of them, for example form fields.
 * @param action {label, run, danger, changesNothing}: the button's text, an async function, whether the action is destructive, and
 * whether it only reads, so that the user can cancel it at any time.
 * @returns Whether the action succeeded.
 */
export function confirm(title, text, action) {
  const problem = element('p', {class: 'error', role: 'alert', hidden: true});
  const cancel = element('button', {type: 'button', onclick: onCancel}, 'Cancel');
  const submit = element('button', {class: action.danger ? 'danger' : 'primary'}, action.label);
  const form = element('form', {method: 'dialog', onsubmit: run, oninput: () => hasInput = true},
    element('h2', null, title),
    typeof text === 'string' ? element('p', null, text) : text,
    problem,
    element('div', {class: 'buttons'}, cancel, submit));
  const dialog = element('dialog', {'aria-label': title, onkeydown: onKey}, form);
  const leave = () => hasInput || isChanging() || dialog.close();
  const isChanging = () => submit.disabled && !action.changesNothing;
  let [isDone, hasInput, hasWarned] = [false, false, false];

  function onKey(event) {
    if (event.key !== 'Escape') return;
    event.preventDefault();
    if (hasInput && !isChanging()) say('Press Cancel to discard what you have entered.');
    else onCancel();
  }

  function onCancel() {
    if (hasWarned || !isChanging()) return dialog.close();
    hasWarned = true;
    say('The request was sent, and may still take effect. If you close this dialog, check the result before you try again.');
    fill(cancel, 'Close anyway');
  }

  function say(message) {
    fill(problem, message).hidden = false;
  }

  async function run(event) {
    event.preventDefault();
    submit.disabled = true;
    problem.hidden = true;
    try {
      await action.run?.();
      isDone = true;
      dialog.close();
    } catch (error) {
      say(error.message);
      fill(cancel, 'Cancel');
      submit.disabled = hasWarned = false;
    }
  }

  return new Promise(resolve => {
    dialog.addEventListener('close', () => {
      removeEventListener('hashchange', leave);
      dialog.remove();
      resolve(isDone);
    });
    addEventListener('hashchange', leave);
    document.body.append(dialog);
    dialog.showModal();
  });
}
