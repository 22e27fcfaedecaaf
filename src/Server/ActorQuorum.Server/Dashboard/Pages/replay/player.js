// Plays a run at any speed, or steps through the lines of its event list.
import {countAt} from './run.js';

const quietMilliseconds = 200;
const stepMilliseconds = 350;

/**
 * Creates a player. Its position consists of a time and an event count, because many events can share a timestamp.
 * @param run The run.
 * @param isShown Returns whether the user wants to see a topic.
 * @param onMove Called after each position change, and on each frame during playback. Returns true to request another frame.
 */
export function createPlayer(run, isShown, onMove) {
  const player = {
    time: run.begin, count: 0, speed: .01, isPlaying: false, prefersReducedMotion: false,
    play, pause, toggle, seek, goTo, step, close, inFlight, lineAt, redraw, isStill,
  };
  let frame = 0;
  let last = 0;
  let glide = null;

  function redraw() {
    last = performance.now();
    frame ||= requestAnimationFrame(tick);
  }

  function tick(now) {
    frame = 0;

    // A frame's timestamp is the time at which the frame began, which can precede a call of redraw.
    now = Math.max(now, last);
    const elapsed = Math.min(now - last, 100);
    last = now;
    if (glide) slide(now);
    else if (player.isPlaying) advance(elapsed);
    const wantsMore = onMove(player);
    if (player.isPlaying || glide || wantsMore) frame ||= requestAnimationFrame(tick);
  }

  function advance(elapsed) {
    let next = player.time + elapsed * 1000 * player.speed;

    // Fast-forward while no visible message is in flight.
    if (inFlight().length === 0) {
      const line = nextLine(player.count, isLineShown);
      const rest = (line?.at ?? run.end) - player.time;
      next = Math.max(next, player.time + rest * Math.min(1, elapsed / quietMilliseconds));
    }

    // Pause at each explanation, so that the user can read it.
    const explained = nextLine(player.count, line => line.topic === 'story');
    if (explained && explained.at <= next) {
      goTo(explained);
      return;
    }

    moveTo(next);
    if (player.time >= run.end) player.isPlaying = false;
  }

  function slide(now) {
    const share = Math.min(1, (now - glide.start) / stepMilliseconds);
    player.time = glide.from + (glide.to - glide.from) * share;
    player.count = Math.max(player.count, Math.min(countAt(run.events, player.time), glide.count));
    if (share < 1) return;
    player.count = glide.count;
    glide = null;
  }

  function moveTo(time) {
    player.time = Math.max(run.begin, Math.min(run.end, time));
    player.count = countAt(run.events, player.time);
  }

  function play() {
    glide = null;
    if (player.time >= run.end) moveTo(run.begin);
    player.isPlaying = true;
    redraw();
  }

  function pause() {
    if (glide) [player.time, player.count, glide] = [glide.to, glide.count, null];
    player.isPlaying = false;
    redraw();
  }

  function toggle() {
    if (player.isPlaying) pause();
    else play();
  }

  /** Jumps to a time. Without `count`, the position is after all events at that time. */
  function seek(time, count = Infinity) {
    glide = null;
    moveTo(time);
    player.count = Math.min(player.count, count);
    redraw();
  }

  function isStill() {
    return !player.isPlaying && !glide;
  }

  /** Steps to the next or previous line of the event list. With `onlyKey`, it stops only at leader changes and faults. */
  function step(direction, onlyKey) {
    pause();
    const accepts = onlyKey ? line => line.isKey : isLineShown;
    const line = direction > 0 ? nextLine(player.count, accepts) : previousLine(player.count, accepts);
    if (!line) {
      seek(direction > 0 ? run.end : run.begin);
      return;
    }

    if (player.prefersReducedMotion || direction < 0) {
      goTo(line);
      return;
    }

    glide = {to: line.at, count: line.last + 1, from: player.time, start: performance.now()};
    redraw();
  }

  /** Jumps to the moment just after a line's last event. */
  function goTo(line) {
    pause();
    [player.time, player.count] = [line.at, line.last + 1];
  }

  function close() {
    player.isPlaying = false;
    cancelAnimationFrame(frame);
  }

  /** Returns the number of lines that describe the first `count` events. */
  function lineAt(count) {
    let [low, high] = [0, run.lines.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (run.lines[middle].last < count) low = middle + 1;
      else high = middle;
    }

    return low;
  }

  function nextLine(count, accepts) {
    for (let at = lineAt(count); at < run.lines.length; at++) if (accepts(run.lines[at])) return run.lines[at];
    return null;
  }

  function previousLine(count, accepts) {
    for (let at = lineAt(count) - 1; at >= 0; at--) if (run.lines[at].last + 1 < count && accepts(run.lines[at])) return run.lines[at];
    return null;
  }

  const isLineShown = line => isShown(line.topic);

  /** Returns the visible messages in flight, with their progress (0 to 1) in `along`. A lost message vanishes halfway. */
  function inFlight() {
    const found = [];
    for (let at = run.messages.length - 1; at >= 0; at--) {
      const message = run.messages[at];
      if (message.first >= player.count) continue;
      if (message.at < player.time - run.longestFlight) break;
      if (message.last < player.count || !isShown(message.topic)) continue;
      const along = (player.time - message.at) / ((message.due ?? message.at + run.usualFlight) - message.at);
      if (message.due === undefined && along > .5) continue;
      found.push({...message, along: Math.max(0, Math.min(1, along)), isGone: message.due === undefined});
    }

    return found;
  }

  return player;
}
