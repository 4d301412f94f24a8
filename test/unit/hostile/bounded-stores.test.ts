import { afterAll, describe, expect, test } from 'vitest';
import { classifyExit } from '../../../src/adapters/etcd/process/classify-exit.ts';
import { E2dError } from '../../../src/base/errors/e2d-error.ts';
import { table } from '../../../src/cli/output/table.ts';
import { presentError } from '../../../src/cli/present-error.ts';
import { renderSnapshots } from '../../../src/cli/snapshot/render-list.ts';
import { printWarnings } from '../../../src/cli/snapshot/session.ts';
import { renderStatus } from '../../../src/cli/status/render.ts';
import { renderBackupMeta } from '../../../src/cluster/backup/listing/backup-meta.ts';
import { Catalogue } from '../../../src/cluster/backup/listing/read-catalogue.ts';
import { record } from '../../hostile/targets/catalogue.ts';
import { MockS3Service } from '../../hostile/targets/store.ts';
import { MemoryStore } from '../../support/memory-store.ts';
import { degraded } from '../cli/status-example.ts';

/**
 * Regression tests for fuzzing finds. Each input here once cost too much or sent control sequences
 * to a terminal.
 */
const controlSequence = '\u001b]0;title\u0007\u009b2J\u202e';
const long = 'x'.repeat(100_000);
const deep = `${'['.repeat(20_000)}${']'.repeat(20_000)}`;
const controlCharacter = /(?!\n)[\p{Cc}\p{Cf}]/u;
const bounds = { signal: new AbortController().signal };

describe('control sequences do not reach the terminal', () => {
  test('from a node’s status', () => {
    const node = { ...degraded.node, name: controlSequence };
    const text = renderStatus({ ...degraded, node, warnings: [controlSequence] });
    expect(text).toContain('?]0;title?');
    expect(text).not.toMatch(controlCharacter);
    expect(table(['A'], [[controlSequence], [long]]).join('\n')).not.toMatch(controlCharacter);
  });

  test('from an error or a warning', () => {
    const error = new E2dError(controlSequence, { code: 'E2D_X', remedy: controlSequence });
    expect(presentError(error, { verbose: true })).not.toMatch(controlCharacter);
    let output = '';
    const terminal = {
      out: () => undefined,
      err: (text: string) => {
        output += text;
      },
      errIsTerminal: true,
    };
    printWarnings([`${controlSequence}\nforged`], { terminal });
    expect(output).toBe('Warning: ?]0;title??2J??forged\n');
  });

  test('from etcd’s last log lines, however deeply they nest', () => {
    const exit = { code: 1, signal: null } as const;
    const fields = `"a":"${JSON.stringify(controlSequence).slice(1, -1)}","b":${deep}`;
    const line = `{"level":"fatal","msg":"gone","error":"\\u001b[2J",${fields}}\n`;
    for (const log of [line, `panic: ${controlSequence}\n`]) {
      const { sentence, evidence } = classifyExit(exit, log);
      expect(`${sentence} ${evidence}`).toMatch(/gone|panic/);
      expect(`${sentence} ${evidence}`).not.toMatch(/\p{Cc}/u);
    }
  });
});

const meta = (takenAtSeconds: number) =>
  renderBackupMeta({
    etcdVersion: '3.6.14',
    takenAtSeconds,
    clusterSpec: { memberCount: 3, etcdVersion: '3.6.14' },
  });

async function listed(objects: Readonly<Record<string, string>>) {
  const good = { 'good/etcd.backup.gz': 'x', 'good/_etcd_backup.meta': meta(1_795_000_000) };
  const listing = await new Catalogue(new MemoryStore({ ...good, ...objects }).open()).list(bounds);
  expect(listing.entries.map(({ id }) => id)).toEqual(['good']);
  expect(
    renderSnapshots(listing, { place: controlSequence, nowMs: 1_795_000_000_000 }),
  ).not.toMatch(controlCharacter);
  return listing.problems.join('\n');
}

describe('a catalogue', () => {
  test.each([controlSequence, long])(
    'skips and reports a directory with the invalid name %#',
    async (name) => {
      const files = { [`${name}/etcd.backup.gz`]: 'x', [`${name}/_etcd_backup.meta`]: meta(1) };
      const problems = await listed(files);
      expect(problems).toContain('whose name is not a valid snapshot ID');
      expect(problems).not.toMatch(controlCharacter);
      expect(problems.length).toBeLessThan(500);
    },
  );

  test.each([
    ['a deeply nested version', `{"version":${deep}}`, /has a version that is not a number/],
    [
      'long field names',
      `{"version":1,"members":[{"${long}":1}]}`,
      /does not match what e2d writes/,
    ],
    ['a long id', JSON.stringify({ ...record, id: long }), /belongs to snapshot "x{256}…"/],
    [
      'control characters in its ID',
      JSON.stringify({ ...record, id: controlSequence }),
      /belongs to snapshot "\?\]0;title/,
    ],
  ])('rejects a record with %s', async (_, content, problem) => {
    const files = {
      'bad/etcd.backup.gz': 'x',
      'bad/_etcd_backup.meta': meta(1),
      'bad/e2d.json': content,
    };
    const problems = await listed(files);
    expect(problems).toMatch(problem);
    expect(problems).not.toMatch(controlCharacter);
    expect(problems.length).toBeLessThan(600);
  });

  test('rejects a snapshot whose time is out of range', async () => {
    for (const seconds of [253_402_300_800, 8.64e12 + 1, 1e15]) {
      const files = { 'by-hand/etcd.backup.gz': 'x', 'by-hand/_etcd_backup.meta': meta(seconds) };
      expect(await listed(files)).toMatch(/Ignoring snapshot \S*by-hand/);
    }
  });
});

describe('an S3 service', () => {
  const service = new MockS3Service();
  afterAll(() => service.close());

  const page = (contents: string, more = '<IsTruncated>false</IsTruncated>') =>
    `<?xml version="1.0"?><ListBucketResult><Name>b</Name>${more}${contents}</ListBucketResult>`;
  const object = (key: string, size: string) =>
    `<Contents><Key>${key}</Key><Size>${size}</Size></Contents>`;
  const next = (token: string) =>
    `<IsTruncated>true</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>`;
  const list = async (body: string) => {
    service.body = Buffer.from(body);
    return (await service.open()).objects.list('', bounds);
  };

  test('is listed', async () => {
    expect(await list(page(object('p/a', '7')))).toEqual([{ key: 'a', sizeBytes: 7 }]);
  });

  test.each([
    ['returns pages endlessly', page('', next('same')), /the listing never ends/],
    [
      'returns keys with another prefix',
      page(object('q/a', '7')),
      /has keys outside the requested prefix/,
    ],
    ['reports a negative size', page(object('p/a', '-7')), /the response is incomplete/],
    [
      'reports an impossibly large size',
      page(object('p/a', '1e300')),
      /the response is incomplete/,
    ],
    ['sends an oversized response', page(' '.repeat(17 * 2 ** 20)), /AnswerTooLong/],
  ])('that %s causes the listing to fail', async (_, body, sentence) => {
    const before = service.asked;
    await expect(list(body)).rejects.toThrow(sentence);
    expect(service.asked - before).toBeLessThan(10);
  });
});
