import { expect, test } from 'vitest';
import { parseCommonLine } from '../../../../../../src/cluster/backup/change-log/segments/common-lines.ts';
import {
  eventLine,
  parseLine,
  revisionLine,
} from '../../../../../../src/cluster/backup/change-log/segments/event-lines.ts';

const putLine = (valueBytes: number, more = {}) =>
  eventLine({
    kind: 'put',
    key: Buffer.from('key'),
    value: Buffer.alloc(valueBytes, 0xfb),
    createRevision: 10,
    version: 2,
    ...more,
  });

const lines = [
  revisionLine({ revision: 20, seen: { fromMs: 305, toMs: 305 } }).trim(),
  ...[0, 1, 2, 3, 4].map((valueBytes) => putLine(valueBytes)),
  putLine(5, { leaseId: '-17' }),
  eventLine({ kind: 'delete', key: Buffer.from('gone') }),
];

/** The leading space keeps the line from the fast parser. */
const bySchema = (line: string) => parseLine(` ${line}`);

test.each(lines)('%s is parsed as the schemas parse it', (line) => {
  expect(parseCommonLine(line)).not.toBeNull();
  expect(parseCommonLine(line)).toEqual(bySchema(line));
});

test.each(lines)('after any small damage, %s is still parsed as the schemas parse it', (line) => {
  const damaged = [...line].flatMap((_, at) =>
    ['', ...'0"=\\},-A \x00\xff'].flatMap((text) => [
      line.slice(0, at) + text + line.slice(at + 1),
      line.slice(0, at + 1) + text + line.slice(at + 1),
      line.slice(0, at) + text,
    ]),
  );
  const amongOthers = (one: string) =>
    parseLine(`${line}\n${one}\n${line}\n`, line.length + 1, line.length + 1 + one.length);
  const expected = damaged.map(bySchema);
  expect(damaged.map((one) => parseLine(one))).toEqual(expected);
  expect(damaged.map(amongOthers)).toEqual(expected);
});

test('the hash line of earlier releases is still accepted', () => {
  const line = '{"hashOf":20,"compactRevision":-1,"hash":7,"etcdVersion":"3.5.16"}';
  expect(parseLine(line)).toEqual({ kind: 'hash' });
});
