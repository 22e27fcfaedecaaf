// Formats numbers with their units. The API sends 64-bit numbers as strings.

/** @param {number | string} value */
export const count = value => Math.round(Number(value)).toLocaleString('en');

/** @param {number | undefined} value */
export function milliseconds(value) {
  if (value === undefined) return '–';
  return value < 10 ? `${value.toFixed(1)} ms` : value < 1000 ? `${Math.round(value)} ms` : `${(value / 1000).toFixed(1)} s`;
}

/** @param {number | string} bytes */
export function size(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let [value, at] = [Number(bytes), 0];
  while (value >= 1000 && at < units.length - 1) [value, at] = [value / 1024, at + 1];
  return `${value < 10 && at > 0 ? value.toFixed(1) : Math.round(value)} ${units[at]}`;
}

/** @param {number | string} ms */
export function duration(ms) {
  const seconds = Math.floor(Number(ms) / 1000);
  if (seconds < 100) return `${seconds} s`;
  if (seconds < 6000) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86400)} days`;
}
