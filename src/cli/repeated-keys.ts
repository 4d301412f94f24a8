import type { ReadArguments } from './read-arguments.ts';

const encryption = 'snapshot-encryption-key-file';
const decryption = 'snapshot-decryption-key-file';

/** If `--snapshot-encryption-key-file` is repeated, the last key encrypts and all decrypt. */
export function withRepeatedKeys(parsed: ReadArguments): ReadArguments {
  const last = parsed.given.findLast(({ option }) => option === encryption);
  const others = parsed.given.filter((one) => one.option === encryption && one.text !== last?.text);
  const given = parsed.given.map((one) =>
    others.includes(one) ? { ...one, option: decryption } : one,
  );
  return { ...parsed, given };
}
