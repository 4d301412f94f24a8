import { describe, expect, test } from 'vitest';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { createLog, type Log, type LogOptions } from '../../../../src/base/log/create-log.ts';

async function logged(level: LogOptions['level'] = 'info', format: LogOptions['format'] = 'json') {
  const lines: string[] = [];
  const destination = { write: (line: string) => void lines.push(line) };
  const log = await createLog({ level, format, destination });
  return { log, lines, last: (): unknown => JSON.parse(lines.at(-1) ?? '') };
}

describe('a line', () => {
  test('has the level name, the ISO time, the fields and the message', async () => {
    const { log, last } = await logged();
    log.info({ member: 'm1' }, 'Member added.');
    expect(last()).toEqual({
      level: 'info',
      time: expect.stringMatching(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/),
      member: 'm1',
      msg: 'Member added.',
    });
  });

  test('shows an error with its code and remedy', async () => {
    const { log, last } = await logged();
    log.error({ err: new E2dError('No.', { code: 'E2D_X', remedy: 'Do.' }) }, 'Failed.');
    expect(last()).toMatchObject({ err: { message: 'No.', code: 'E2D_X', remedy: 'Do.' } });
  });

  test.each([
    [{ token: 'hunter2' }],
    [{ config: { secretKey: 'hunter2' } }],
    [{ config: { aws: { secret: 'hunter2' } } }],
  ])('never shows the secret in %j', async (fields) => {
    const { log, lines } = await logged();
    log.info(fields, 'Loaded.');
    expect(lines.join()).not.toContain('hunter2');
    expect(lines.join()).toContain('***');
  });
});

test('the level can be changed at runtime', async () => {
  const { log, lines } = await logged('warn');
  log.info('hidden');
  log.level = 'debug';
  log.debug('shown');
  expect(lines).toHaveLength(1);
});

describe('a human-readable line', () => {
  async function render(format: LogOptions['format'], emit: (log: Log) => void, level?: 'debug') {
    const { log, lines } = await logged(level, format);
    emit(log);
    return lines.join('');
  }
  const warns = (log: Log) =>
    log.warn({ rule: 'S1', facts: { a: 1 }, whatHelps: 'mount it', dir: '/srv' }, 'No disk.');

  test('is short and aligned on a terminal', async () => {
    expect(await render('pretty', warns)).toMatch(
      /^\d\d:\d\d:\d\d warn {2}No disk\. \(S1\) Remedy: mount it dir=\/srv\n$/,
    );
  });

  test('adds the flags of this node to suggested commands', async () => {
    const destination = { write: (line: string) => lines.push(line) };
    const lines: string[] = [];
    const complete = (text: string) => `${text} --data-dir /srv`;
    warns(createLog({ level: 'info', format: 'journal', complete, destination }));
    expect(lines.join('')).toContain('Remedy: mount it --data-dir /srv');
  });

  test('has its priority in the journal, and is one line', async () => {
    expect(await render('journal', warns)).toBe('<4>No disk. (S1) Remedy: mount it dir=/srv\n');
    const failed = (log: Log) => log.error({ err: new Error('No\nroom.') }, 'Not written:');
    expect(await render('journal', failed)).toBe('<3>Not written: No?room.\n');
  });

  test('has all fields at debug level', async () => {
    const entered = (log: Log) => log.debug({ from: 'a b', facts: { n: 1 } }, 'State changed.');
    expect(await render('journal', entered, 'debug')).toBe(
      '<7>State changed. from="a b" facts={"n":1}\n',
    );
  });
});

test('a human-readable line passes on no terminal control sequences', async () => {
  const { log, lines } = await logged('info', 'pretty');
  const hostile = 'a\u001b]0;title\u0007b\u009b2J\u202e';
  log.warn({ name: hostile, err: new Error(hostile) }, `Refused: ${hostile}.`);
  const output = lines.join('');
  expect(output).toMatch(/Refused: a\??\]0;title\??b\??2J\?\./);
  const colours = /\p{Cc}\[[\d;]*m/gu;
  expect(output.replaceAll(colours, '')).not.toMatch(/(?!\n)[\p{Cc}\p{Cf}]/u);
});

test('completesAll completes messages and remedies, but no other field', () => {
  const lines: string[] = [];
  createLog({
    level: 'info',
    format: 'json',
    complete: (text) => text.toUpperCase(),
    completesAll: true,
    destination: { write: (line) => void lines.push(line) },
  }).warn({ remedy: 'a', whatHelps: null, facts: 'b' }, 'c');
  expect(JSON.parse(lines.join())).toMatchObject({ remedy: 'A', facts: 'b', msg: 'C' });
});
