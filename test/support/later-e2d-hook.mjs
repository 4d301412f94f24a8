// Preloaded into an e2d under test: it writes as a later version may. Whatever it puts into a file,
// into etcd, into gossip or into a request has a field more.
const { stringify } = JSON;

/** Announcement fields are positional. Each of these values means "absent" for its field. */
const absent = ['', '', 0, null, 0, '', '', '', '', '', '', '', '', '', ''];
const appendedFrom = 14;

function later(value) {
  if (Array.isArray(value)) {
    if (value[0] !== 'e2d1') return value.map(later);
    return [...value, ...absent.slice(value.length - appendedFrom), 'ofLater'];
  }
  const isPlain = value !== null && typeof value === 'object' && value.constructor === Object;
  return isPlain ? { ...value, ofLater: { is: 'kept' } } : value;
}

JSON.stringify = (value, ...rest) => stringify(later(value), ...rest);
