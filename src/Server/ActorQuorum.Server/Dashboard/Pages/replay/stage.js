// Draws the nodes, the messages between them, and the borders of a partition.
import {fill, svg} from '../dom.js';
import {getLabel} from './messages.js';
import {findSides} from './sentences.js';

const maxLabels = 5;
const roles = {Leader: 'Leader', Candidate: 'Candidate', PreCandidate: 'Pre-candidate', Follower: 'Follower'};

/** The hues of successive terms. Adjacent hues contrast clearly, and red is reserved for faults. */
const hues = [215, 32, 160, 275, 190, 315, 95];

/** The colour of a term, for style attributes. Before the first term, it is grey. */
export const termColor = term => term === 0 ? {'--saturation': '0%'} : {'--hue': `${hues[(term - 1) % hues.length]}`};

/** Creates the SVG diagram. `onResize` is called when the diagram needs to be redrawn. */
export function createStage(onResize) {
  const border = svg('path', {class: 'border'});
  const cuts = svg('g', {class: 'cuts'});
  const dots = svg('g');
  const circles = svg('g');
  const label = 'The nodes and the messages between them. The list of events contains the same information.';
  const root = svg('svg', {class: 'stage', role: 'img', 'aria-label': label}, border, cuts, dots, circles);
  const places = new Map();
  let drawn = null;
  let size = {width: 640, height: 420, radius: 30};

  const resized = new ResizeObserver(() => {
    drawn = null;
    places.clear();
    onResize();
  });
  resized.observe(root);

  /**
   * Draws one frame.
   * @param messages The messages in flight, with their progress (0 to 1) in `along`.
   * @param prefersReducedMotion Whether the user prefers reduced motion.
   * @returns Whether nodes are still moving to their positions.
   */
  function draw(state, messages, prefersReducedMotion) {
    const names = Object.keys(state.nodes);
    if (drawn !== state) {
      size = measure(root, names.length);
      const sides = findSides(state);
      place(places, names, sides, size);
      fill(circles, names.map(name => renderNode(state, state.nodes[name], size.radius)));
      border.setAttribute('d', sides.length > 1 ? renderBorder(sides, places, size) : '');
      drawn = state;
    }

    const isMoving = move(places, prefersReducedMotion);
    for (const [index, name] of names.entries())
      circles.children[index].setAttribute('transform', `translate(${places.get(name).x} ${places.get(name).y})`);
    fill(cuts, oneWayCuts(state).map(cut => renderCut(cut, places, size.radius)));
    const visible = messages.filter(({from, to}) => from in state.nodes && to in state.nodes);
    fill(dots, visible.map(message => renderDot(message, places, size.radius, visible.length <= maxLabels)));
    return isMoving;
  }

  return {root, draw, close: () => resized.disconnect()};
}

function measure(root, count) {
  const width = Math.max(root.clientWidth, 280);
  const height = Math.max(root.clientHeight, 240);
  root.setAttribute('viewBox', `0 0 ${width} ${height}`);
  const room = Math.PI * (width + height - 180) / 2;
  return {width, height, radius: Math.max(15, Math.min(31, room / count / 3.9))};
}

/** Assigns each node a target position on an ellipse. Each side of a partition gets its own arc, close to its usual position. */
function place(places, names, sides, size) {
  const order = sides.flat();
  const gap = sides.length > 1 ? .6 : 0;
  const step = 2 * Math.PI / (names.length + gap * sides.length);
  const angles = new Map();
  let angle = 0;
  for (const side of sides) {
    for (const name of side) {
      angles.set(name, angle);
      angle += step;
    }

    angle += gap * step;
  }

  const usual = name => -Math.PI / 2 + names.indexOf(name) * 2 * Math.PI / names.length;
  const turn = Math.atan2(
    order.reduce((sum, name) => sum + Math.sin(usual(name) - angles.get(name)), 0),
    order.reduce((sum, name) => sum + Math.cos(usual(name) - angles.get(name)), 0));
  for (const name of names) {
    const at = angles.get(name) + turn;
    const {x, y} = pointAt(at, 1, size);
    const known = places.get(name);
    places.set(name, {x: known?.x ?? x, y: known?.y ?? y, toX: x, toY: y, angle: at});
  }
}

/** Converts polar coordinates to a point. A distance of 1 is on the ellipse where the nodes are placed. */
const pointAt = (angle, distance, {width, height, radius}) => ({
  x: width / 2 + Math.cos(angle) * distance * (width / 2 - radius - 46),
  y: height / 2 - 8 + Math.sin(angle) * distance * (height / 2 - radius - 30),
});

function move(places, prefersReducedMotion) {
  let isMoving = false;
  for (const place of places.values()) {
    const distance = Math.hypot(place.toX - place.x, place.toY - place.y);
    const share = prefersReducedMotion || distance < .5 ? 1 : .14;
    place.x += (place.toX - place.x) * share;
    place.y += (place.toY - place.y) * share;
    isMoving ||= share < 1;
  }

  return isMoving;
}

function renderNode({cuts}, node, radius) {
  const isPaused = node.pausedUntil !== undefined;
  const isMember = !node.voters || node.voters.includes(node.name);
  const kind = node.role ? `${node.role.toLowerCase()}${isPaused ? ' paused' : ''}` : 'stopped';
  const word = !node.role ? 'Stopped' : isPaused ? 'Paused' : isMember ? roles[node.role] : 'No vote';
  return svg('g', {class: `node ${kind}`, style: termColor(node.term)},
    svg('circle', {r: radius}),
    svg('text', {class: 'name', y: radius > 20 ? -1 : 4}, node.name),
    radius > 20 && svg('text', {class: 'term', y: 13}, `term ${node.term}`),
    svg('text', {class: 'role', y: radius + 16}, word));
}

/** Returns the path that separates the sides: one line from the centre outwards between each pair of neighbouring sides. */
function renderBorder(sides, places, size) {
  const angles = sides.map(side => side.map(name => places.get(name).angle));
  const centre = borderCenter(angles);
  const middle = pointAt(centre.angle, centre.distance, size);
  return angles.map((side, index) => {
    const last = side.at(-1);
    let next = angles[(index + 1) % angles.length][0];
    while (next <= last) next += 2 * Math.PI;
    const [near, far] = [1, 4].map(distance => pointAt((last + next) / 2, distance, size));
    return `M${middle.x} ${middle.y}L${near.x} ${near.y}L${far.x} ${far.y}`;
  }).join('');
}

/** Returns where the border lines meet. With two sides, that is midway between them, so messages within a side never cross. */
function borderCenter(angles) {
  if (angles.length !== 2) return {angle: 0, distance: 0};
  const [small, large] = angles.toSorted((a, b) => a.length - b.length);
  const angle = (small[0] + small.at(-1)) / 2;
  const distances = side => side.map(other => Math.cos(other - angle));
  return {angle, distance: (Math.min(...distances(small)) + Math.max(...distances(large))) / 2};
}

/** Returns the links that are cut in only one direction. Skips nodes that never started, because they are not drawn. */
function oneWayCuts({nodes, cuts}) {
  const both = new Set(cuts.map(({from, to}) => `${to} ${from}`));
  return cuts.filter(({from, to}) => from in nodes && to in nodes && !both.has(`${from} ${to}`));
}

/** Returns a line between two circles, offset to the right so that the two directions do not overlap. */
function lineBetween(from, to, radius) {
  const distance = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const [dx, dy] = [(to.x - from.x) / distance, (to.y - from.y) / distance];
  const aside = 5;
  return {
    x1: from.x + dx * radius - dy * aside, y1: from.y + dy * radius + dx * aside,
    x2: to.x - dx * radius - dy * aside, y2: to.y - dy * radius + dx * aside,
  };
}

function renderCut({from, to}, places, radius) {
  const {x1, y1, x2, y2} = lineBetween(places.get(from), places.get(to), radius + 6);
  return svg('g', null,
    svg('line', {x1, y1, x2, y2}),
    svg('text', {x: x1 + (x2 - x1) * .75, y: y1 + (y2 - y1) * .75 + 5}, '✕'));
}

function renderDot(message, places, radius, hasLabel) {
  const {x1, y1, x2, y2} = lineBetween(places.get(message.from), places.get(message.to), radius);
  const [x, y] = [x1 + (x2 - x1) * message.along, y1 + (y2 - y1) * message.along];
  return svg('g', {class: `message ${message.topic}${message.isGone ? ' gone' : ''}`, transform: `translate(${x} ${y})`},
    svg('line', {x1: x1 - x, y1: y1 - y, x2: 0, y2: 0}),
    svg('circle', {r: 5.5}),
    hasLabel && svg('text', {x: 9, y: 4}, getLabel(message.message)));
}
