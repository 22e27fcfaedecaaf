// The dialogs that create, change and delete a key. They never overwrite a change that the user has not seen.
import {confirm, element, fill} from '../dom.js';
import {toKey, nameNodes} from './names.js';
import {deleteKey, saveKey} from './store.js';
import {editable, valueNode} from './values.js';

/** Edits the value of a key. The editor is prefilled with `start`, which defaults to the current value. */
export function editKey(entry, start) {
  const field = valueField(start ?? entry.value);
  return confirm('Edit the key', [element('p', {class: 'mono'}, nameNodes(entry.key)), field.nodes], {
    label: 'Save',
    run: saver(entry, () => entry.key, field),
  });
}

/** Creates a key in a folder. Returns the key, or null if none was created. */
export async function createKey(folder) {
  const name = element('input', {required: true, autofocus: true, autocomplete: 'off', spellcheck: 'false'});
  const field = valueField('');
  const key = () => folder + toKey(name.value);
  const isCreated = await confirm('New key', [
    element('label', null, element('span', null, 'Name', folder && [' in ', element('span', {class: 'mono'}, nameNodes(folder))]), name),
    field.nodes,
  ], {label: 'Create', run: saver(null, key, field)});
  return isCreated ? key() : null;
}

export function removeKey(entry) {
  return confirm('Delete the key?', [
    element('p', {class: 'mono'}, nameNodes(entry.key)),
    element('p', null, 'The key will be deleted immediately, even if applications are still using it.'),
  ], {
    label: 'Delete',
    danger: true,
    run: async () => {
      if (!await deleteKey(entry))
        throw new Error('Someone else has changed or deleted this key, so it was not deleted. Close this dialog, and check the key.');
    },
  });
}

function valueField(value) {
  const content = editable(value);
  const rows = Math.min(18, Math.max(5, content?.text.split('\n').length ?? 0));
  const input = element('textarea', {value: content?.text ?? '', spellcheck: 'false', autocomplete: 'off', rows, disabled: !content});
  const other = element('div', {class: 'other', hidden: true});
  const replace = element('input', {type: 'checkbox'});
  return {
    nodes: [
      element('label', {class: 'editor'}, content?.isHex ? 'Value (not text, shown as hexadecimal bytes)' : 'Value', input),
      !content && element('p', null, 'This value is not text, and too long to edit here. Use aq put or etcdctl.'),
      content?.hasMixedLineEnds && element('p', {class: 'muted'}, 'This text has mixed line ends. If you change it, they all become LF.'),
      other,
    ],
    mayReplace: () => replace.checked,
    read() {
      if (!content) throw new Error('This value cannot be edited here.');
      return content.read(input.value);
    },
    showOther(entry) {
      other.hidden = replace.checked = false;
      fill(other,
        entry && [element('p', {class: 'muted'}, `Current value (revision ${entry.revision}):`), valueNode(entry.value)],
        element('label', {class: 'choice'}, replace, entry ? 'Replace what is stored' : 'Create the key again'));
    },
  };
}

/** Returns a function that saves the field. After a conflict, the dialog shows the stored value, and a check box permits replacing it. */
function saver(known, keyOfForm, field) {
  let conflict = null;
  return async () => {
    const key = keyOfForm();
    const {isSaved, entry} = await saveKey(key, field.read(), conflict?.key === key && field.mayReplace() ? conflict.entry : known);
    if (isSaved) return;
    conflict = {key, entry};
    field.showOther(entry);
    const cause = !entry ? 'Someone else has deleted this key' : known ? 'Someone else has changed this key' : 'This key already exists';
    throw new Error(`${cause}, so nothing was saved. To save your value anyway, tick the box above.`);
  };
}
