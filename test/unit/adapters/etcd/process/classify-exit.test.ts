import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { classifyExit } from '../../../../../src/adapters/etcd/process/classify-exit.ts';

const logs = join(import.meta.dirname, '../../../../fixtures/etcd-logs');

/**
 * Each fixture directory is named after the expected exit kind. This gives the kernel's exit
 * status.
 */
const exits: Record<string, { code: number | null; signal: string | null }> = {
  stopped: { code: null, signal: 'SIGTERM' },
  killed: { code: null, signal: 'SIGKILL' },
  crashed: { code: 2, signal: null },
  'removed-from-cluster': { code: 0, signal: null },
};
const adopted = { code: null, signal: null };

function fixtures(kind: string): { file: string; text: string }[] {
  return readdirSync(join(logs, kind)).map((file) => ({
    file,
    text: readFileSync(join(logs, kind, file), 'utf8'),
  }));
}

function fixture(kind: string, start: string): string {
  const found = fixtures(kind).filter(({ file }) => file.startsWith(start));
  expect(found.length).toBeGreaterThan(0);
  return found[0]?.text ?? '';
}

const kinds = readdirSync(logs);

describe.each(kinds)('a log of %s', (kind) => {
  test.each(fixtures(kind))('$file', ({ text }) => {
    const reason = classifyExit(exits[kind] ?? { code: 1, signal: null }, text);
    expect(reason.kind).toBe(kind);
    expect(reason.sentence).toMatch(/^[A-Za-z].*\.$/s);
    expect(reason.sentence).not.toMatch(/\$\d|undefined/);
    if (exits[kind] === undefined) expect(reason.evidence).toBeTruthy();
  });

  test('is classified the same for an adopted process with no exit status', () => {
    for (const { text } of fixtures(kind)) expect(classifyExit(adopted, text).kind).toBe(kind);
  });
});

test('every kind but those that need no log has real logs', () => {
  expect(kinds.sort()).toEqual([
    'bad-flags',
    'corrupt-data',
    'crashed',
    'data-dir-permissions',
    'disk-full',
    'disputed-data',
    'killed',
    'member-mismatch',
    'newer-data',
    'peers-unreachable',
    'port-taken',
    'removed-from-cluster',
    'stopped',
  ]);
});

describe('the exit message', () => {
  test.each([
    ['port-taken', 'client', /cannot listen on 127\.[\d.]+:2379: the address is already in use/],
    ['port-taken', 'peer', /cannot listen on 127\.[\d.]+:2380: the address is already in use/],
    ['bad-flags', 'unknown', /flag -no-such-flag/],
    ['bad-flags', 'int', /"many" for --snapshot-count/],
    ['bad-flags', 'value', /invalid duration "soon"/],
    ['bad-flags', 'tls', /cannot read the file \/nonexistent\/c\.pem/],
    ['bad-flags', 'noip', /203\.0\.113\.9:2380: the address does not belong to this machine/],
    ['newer-data', 'from-3.6', /written by etcd 3\.6, and etcd 3\.5\.30 cannot use it/],
    ['corrupt-data', 'corrupt-db-garbage', /This member's database/],
    ['corrupt-data', 'corrupt-db-emptied', /This member's database/],
    ['corrupt-data', 'corrupt-wal-middle', /This member's WAL/],
    ['disputed-data', 'differs-from-two', /not yet known which is corrupt/],
    ['disputed-data', 'differs-from-one', /not yet known which is corrupt/],
    ['corrupt-data', 'existing-with-lost-log', /disk is missing Raft entries/],
  ])('of %s (%s) names what is wrong', (kind, start, expected) => {
    expect(classifyExit({ code: 1, signal: null }, fixture(kind, start)).sentence).toMatch(
      expected,
    );
  });
});

describe('without a conclusive log', () => {
  const ordinary = fixture('killed', 'killed');

  test('the signal distinguishes a kill from a crash', () => {
    expect(classifyExit({ code: null, signal: 'SIGKILL' }, ordinary).kind).toBe('killed');
    expect(classifyExit({ code: 3, signal: null }, ordinary).kind).toBe('crashed');
  });

  test('SIGKILL takes precedence over earlier log messages', () => {
    const full = fixture('disk-full', 'running');
    expect(classifyExit({ code: null, signal: 'SIGKILL' }, full).kind).toBe('killed');
  });

  test('an empty log means a crash, or a kill for an adopted process', () => {
    expect(classifyExit({ code: 1, signal: null }, '').kind).toBe('crashed');
    expect(classifyExit(adopted, '').kind).toBe('killed');
  });
});

test('ordinary warnings about a full disk or a removed peer are not reasons', () => {
  const warning = (error: string) =>
    `${JSON.stringify({ level: 'warn', ts: '2026-01-01T00:00:00Z', msg: 'lost connection', error })}\n`;
  const tail = [
    warning('the member has been permanently removed from the cluster'),
    warning('no space left on device'),
    warning('walpb: crc mismatch'),
  ].join('');
  expect(classifyExit({ code: 1, signal: null }, tail).kind).toBe('crashed');
});

test.each([
  ['failed to purge wal file', '/data/member/wal'],
  ['failed to purge wal file', '/wal disk/etcd'],
  ['failed to purge snap db file', '/data/member/snap'],
  ['failed to save Raft hard state and entries', '/data/member/wal/0.tmp'],
])('S1: "%s" without %s is blamed on the data, which may return', (msg, path) => {
  const error = `open ${path}: no such file or directory`;
  const log = JSON.stringify({ level: 'fatal', msg, error });
  expect(classifyExit({ code: 1, signal: null }, log)).toMatchObject({
    kind: 'corrupt-data',
    sentence: `etcd cannot run without ${path}, which is missing from this member's data.`,
    mayPass: true,
  });
});

test('S3: a WAL that etcd cannot repair for lack of disk space is not corrupt', () => {
  const line = (level: string, msg: string, error: string) =>
    `${JSON.stringify({ level, ts: '2026-01-01T00:00:00Z', msg, error })}\n`;
  const refused = line('fatal', 'failed to read WAL, cannot be repaired', 'wal: crc mismatch');
  const copying = line('warn', 'failed to copy', 'write 0.wal.broken: no space left on device');
  expect(classifyExit({ code: 1, signal: null }, refused).kind).toBe('corrupt-data');
  expect(classifyExit({ code: 1, signal: null }, copying + refused).kind).toBe('disk-full');
});

test.each([
  ['failed to open database', 'no locks available', true],
  ['failed to open database', 'input/output error', true],
  ['failed to open database', 'invalid database', undefined],
])('%s with %s: reports whether the failure may be transient', (msg, error, mayPass) => {
  const log = JSON.stringify({ level: 'panic', ts: '2026-01-01T00:00:00Z', msg, error });
  const reason = classifyExit({ code: 2, signal: null }, `${log}\n`);
  expect(reason).toMatchObject({ kind: 'corrupt-data' });
  expect(reason.mayPass).toBe(mayPass);
});

test('an unreadable page is distinguished from a database with invalid pages', () => {
  const isTransient = (start: string) =>
    classifyExit({ code: 2, signal: null }, fixture('corrupt-data', start)).mayPass;
  expect(isTransient('corrupt-db-truncated.')).toBe(true);
  expect(isTransient('corrupt-db-garbage')).toBeUndefined();
});

test('a hostile log line breaks nothing and evidence stays short', () => {
  const long = JSON.stringify({ level: 'fatal', msg: 'x'.repeat(50_000), error: 'no space left' });
  const reason = classifyExit({ code: 1, signal: null }, `{"level":\n{}\n[]\n${long}\n`);
  expect(reason.kind).toBe('crashed');
  expect(reason.evidence?.length).toBeLessThanOrEqual(300);
});

test('an etcd that e2d killed for hanging is reported as such', () => {
  const hang = 'it answered nothing';
  for (const signal of ['SIGKILL', 'SIGTERM', null]) {
    const { kind, sentence } = classifyExit({ code: null, signal, hang }, '');
    expect([kind, sentence]).toEqual([
      'killed',
      `e2d killed etcd because it was unresponsive: ${hang}.`,
    ]);
  }
});

describe('an exit for an unknown reason', () => {
  const line = (level: string, msg: string, fields: object = {}) =>
    `${JSON.stringify({ level, ts: '2026-01-01T00:00:00Z', msg, ...fields })}\n`;
  const messageOf = (log: string) => classifyExit({ code: 2, signal: null }, log).sentence;
  const noise = line('error', 'an earlier error') + line('warn', 'a warning');

  test.each([
    ['a fatal line', line('fatal', 'no luck', { error: 'why' }) + noise, 'no luck: why'],
    ['an error line', noise + line('error', 'illegal content', { error: 'v2' }), 'content: v2'],
    [
      'the first of two panics',
      `${line('panic', 'job failed')}panic: the cause [recovered]\npanic: job failed\n`,
      'Its last error: panic: the cause [recovered].',
    ],
    [
      'nothing if there is no error',
      line('info', 'ready'),
      'exit code 2. It logged no error that e2d recognizes. See etcd.log in the state directory.',
    ],
  ])('quotes %s', (_, log, expected) => {
    expect(messageOf(log)).toContain(expected);
  });

  test('quotes the last error of an adopted etcd, whose exit code is unknown', () => {
    expect(classifyExit(adopted, noise).sentence).toContain('Its last error: an earlier error.');
  });

  test.each([
    line('panic', 'failed to apply', { request: 'hunter2' }),
    line('fatal', 'failed to apply', { error: 'put:<key:"hunter2" value:"a \\"hunter2\\"" >' }),
    line('error', 'failed to apply', { error: 'Get https://root:hunter2@host/: refused' }),
    'panic: failed to apply {"hashedPassword": "hunter2',
  ])('S20: quotes no user data or credentials from %s', (log) => {
    const reason = classifyExit({ code: 2, signal: null }, log);
    expect(reason.sentence).toContain('failed to apply');
    expect(JSON.stringify(reason)).not.toContain('hunter2');
  });

  test('skips fragments of lines without parsing each one', () => {
    const parse = vi.spyOn(JSON, 'parse');
    onTestFinished(() => parse.mockRestore());
    const log = `${line('fatal', 'the cause')}\n${'{"l\n'.repeat(1_000)}`;
    expect(classifyExit({ code: 2, signal: null }, log).sentence).toContain('the cause');
    expect(parse.mock.calls.length).toBeLessThan(10);
  });

  test('S20: never cuts a word, so that a secret flag value can still be redacted', () => {
    expect(messageOf(line('fatal', `${'a '.repeat(147)}hunter2-and-more`))).not.toContain('hun');
  });
});
