/** The major types of RFC 8949, which are the top three bits of an item's first byte. */
const MAJOR = { unsigned: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5, tag: 6, simple: 7 };
/** Marks bytes that JSON shows in base64. Kubernetes writes its strings as bytes without a tag. */
const BASE64_TAG = 22;
const SIMPLE_VALUES = new Map([
  [20, false],
  [21, true],
  [22, null],
]);

/**
 * Decodes the CBOR that the API server writes into the value that its JSON would have. Throws on
 * anything else, such as an item of indefinite length.
 */
export function decodeCbor(bytes: Buffer, isExact = false): unknown {
  let offset = 0;

  function take(count: number): Buffer {
    if (count > bytes.length - offset) throw new Error('the CBOR value is truncated');
    offset += count;
    return bytes.subarray(offset - count, offset);
  }

  function readItem(encoding: 'utf8' | 'base64' = 'utf8'): unknown {
    const head = take(1).readUInt8();
    const [major, info] = [head >> 5, head & 31];
    if (info > 27) throw new Error(`unsupported CBOR item ${head}`);
    const argument = info < 24 ? Buffer.of(info) : take(2 ** (info - 24));
    if (major === MAJOR.simple) return simpleValue(argument);
    const number = argument.reduce((sum, byte) => sum * 256 + byte, 0);
    if (isExact && major <= MAJOR.negative && number >= Number.MAX_SAFE_INTEGER) {
      const large = argument.readBigUInt64BE();
      return major === MAJOR.unsigned ? large : -1n - large;
    }
    if (major === MAJOR.unsigned) return number;
    if (major === MAJOR.negative) return -1 - number;
    if (major === MAJOR.bytes || major === MAJOR.text) return take(number).toString(encoding);
    if (major === MAJOR.tag) return readItem(number === BASE64_TAG ? 'base64' : 'utf8');
    if (major === MAJOR.array) return repeat(number, () => readItem());
    return Object.fromEntries(repeat(number, () => [String(readItem()), readItem()]));
  }

  const value = readItem();
  if (offset < bytes.length) throw new Error('the CBOR value is followed by other data');
  return value;
}

/** The count is not trusted, so nothing is allocated in advance. */
function repeat<T>(count: number, read: () => T): T[] {
  const items: T[] = [];
  while (items.length < count) items.push(read());
  return items;
}

function simpleValue(argument: Buffer): unknown {
  if (argument.length === 8) return argument.readDoubleBE();
  if (argument.length === 4) return argument.readFloatBE();
  if (argument.length === 2) return halfFloat(argument.readUInt16BE());
  const value = SIMPLE_VALUES.get(argument.readUInt8());
  if (value === undefined) throw new Error('unsupported CBOR simple value');
  return value;
}

/** The API server never writes infinity or NaN. */
function halfFloat(bits: number): number {
  const [exponent, fraction] = [(bits >> 10) & 31, bits & 1023];
  const size = exponent === 0 ? fraction * 2 ** -24 : (1024 + fraction) * 2 ** (exponent - 25);
  return bits >> 15 ? -size : size;
}
