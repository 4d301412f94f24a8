import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { beforeAll, describe, expect, test } from 'vitest';
import { runCli } from '../../../../src/cli/run-cli.ts';
import { ownChartHash } from '../../../../src/node/chart-hash.ts';
import type { Entry } from '../../../../src/node/event-log/entry.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import {
  probe,
  type RecordedRun,
  removalRun,
  segmentText,
  settledRun,
} from '../../node/event-log/replay/recorded-run.ts';

let directory = '';
beforeAll(async () => {
  directory = temporaryDirectory('replay');
  await write('removal.jsonl', removalRun());
});

const ownCharts = { node: ownChartHash() };

function textOf(
  { segments }: Pick<RecordedRun, 'segments'>,
  modify: (entry: Entry) => Entry = (entry) => entry,
): string {
  const [first] = segments;
  if (first === undefined) throw new Error('no segment');
  const header = { ...first.header, charts: ownCharts };
  return segmentText({ header, entries: first.entries.map(modify) });
}

async function write(name: string, run: RecordedRun, modify?: (entry: Entry) => Entry) {
  await writeFile(join(directory, name), textOf(run, modify));
}

async function replay(...args: readonly string[]) {
  const output = { out: '', err: '' };
  const files = args.map((arg) => (/\.jsonl(\.gz)?$/.test(arg) ? join(directory, arg) : arg));
  const exit = await runCli(['replay', ...files], {
    out: (text) => {
      output.out += text;
    },
    err: (text) => {
      output.err += text;
    },
    errIsTerminal: false,
  });
  return { exit, ...output, lines: output.out.trimEnd().split('\n') };
}

describe('the check', () => {
  test('exits with 0 if the log replays identically', async () => {
    const { exit, out, err } = await replay('removal.jsonl');
    expect({ exit, err }).toEqual({ exit: 0, err: '' });
    expect(out).toMatch(
      /^a: no decision differs over 1m3.13s \(.*\)\. Compared 67 of 67 entries\.\n$/,
    );
  });

  test('uses the event log of the node in the config file', async () => {
    const events = join(directory, 'n1', 'events');
    await mkdir(events, { recursive: true });
    await writeFile(join(events, 'a.jsonl'), textOf(removalRun()));
    await writeFile(join(directory, 'e2d.yaml'), `state-dir: ${join(directory, 'n1')}\n`);
    const { exit, out, err } = await replay('--config', join(directory, 'e2d.yaml'));
    expect({ exit, err }).toEqual({ exit: 0, err: '' });
    expect(out).toMatch(/^a: no decision differs .* Compared 67 of 67/);
  });

  test('exits with 1 for a modified log, and names the entry, states and effect', async () => {
    await write('doctored.jsonl', removalRun(), (entry) =>
      entry.seq === 66 ? { ...entry, state: 'active.running', effects: [] } : entry,
    );
    const { exit, out } = await replay('doctored.jsonl');
    expect(exit).toBe(1);
    expect(out).toContain('diverges at entry 66, 2026-01-02T10:01:02.130Z');
    expect(out).toContain('recorded state: running\n');
    expect(out).toMatch(/replayed state: member.*membership.removingMember\b/);
    expect(out).toContain('recorded: none');
    expect(out).toContain(
      'replayed: start removeMember (S11: all checks have shown member c as down',
    );
    const json = await replay('--format', 'json', 'doctored.jsonl');
    expect(json.exit).toBe(1);
    expect(JSON.parse(json.out)).toMatchObject({
      ok: false,
      runs: [{ run: 'a', entries: 65, divergence: { seq: 66, differs: ['state', 'effects'] } }],
    });
  });

  test('looks for a divergence only between --from and --until', async () => {
    await write('third.jsonl', removalRun(), (entry) =>
      entry.seq === 3 ? { ...entry, effects: [] } : entry,
    );
    expect((await replay('third.jsonl')).exit).toBe(1);
    expect((await replay('--until', '2', 'third.jsonl')).exit).toBe(0);
    const { exit, out } = await replay('--from', '4', 'third.jsonl');
    expect([exit, out]).toEqual([0, expect.stringContaining('Compared 64 of 64 entries.')]);
  });

  test.each([
    ['a state', '"state":"preparing"', '"state":"stopped"', 1],
    ['the header', '"e2d":"0.1.0"', '"e2d":"0.1.1"', 1],
    ['a message', 'all checks have shown', 'has been absent', 66],
    ['a hash', /,"hash":"\w+"/, '', 1],
  ])('fails if %s was edited in the file', async (_, before, after, seq) => {
    await writeFile(join(directory, 'edited.jsonl'), textOf(removalRun()).replace(before, after));
    const { exit, out } = await replay('edited.jsonl');
    expect([exit, out]).toEqual([1, expect.stringContaining(`diverges at entry ${seq},`)]);
    expect(out).toContain('the log was changed after it was recorded');
    expect(out).not.toContain(' 0 entries');
  });

  test('names the field that differs, and the commit that recorded the log', async () => {
    const { header, entries } = removalRun();
    const other = JSON.parse(JSON.stringify(entries).replaceAll('"rule":"S11"', '"rule":"S12"'));
    const text = segmentText({ header: { ...header, commit: 'f079c4e5' }, entries: other });
    await writeFile(join(directory, 'build.jsonl'), text);
    const { out } = await replay('build.jsonl');
    expect(out).toMatch(/recorded: .*input.reason.rule = "S12"\n.*input.reason.rule = "S11"/);
    expect(out).toContain('replay it with a build of commit f079c4e5');
    const dirty = segmentText({ header: { ...header, commit: 'f079c4e5-dirty' }, entries: other });
    await writeFile(join(directory, 'build.jsonl'), dirty);
    expect((await replay('build.jsonl')).out).toContain('with the binary that recorded it');
  });

  test('reads compressed logs, and warns about a truncated last line', async () => {
    const text = textOf(removalRun());
    await writeFile(join(directory, 'whole.jsonl.gz'), gzipSync(text));
    expect((await replay('whole.jsonl.gz')).exit).toBe(0);
    await writeFile(join(directory, 'torn.jsonl'), text.slice(0, -40));
    const { exit, out, err } = await replay('torn.jsonl');
    expect([exit, out]).toEqual([0, expect.stringContaining('Compared 66 of 66')]);
    expect(err).toContain('ends in the middle of line 68');
  });

  test('reports a log without entries', async () => {
    const [header = ''] = textOf(settledRun()).split('\n');
    await writeFile(join(directory, 'begun.jsonl'), `${header}\n`);
    const { exit, out } = await replay('begun.jsonl');
    expect([exit, out]).toEqual([0, 'The logs have no entries.\n']);
  });
});

describe('--states', () => {
  test('has one line for each transition, in columns, of all nodes by wall time', async () => {
    await write('b.jsonl', settledRun({}, 'node-b', '2026-01-02T10:00:00.015Z'));
    const { exit, lines } = await replay('--states', 'removal.jsonl', 'b.jsonl');
    expect(exit).toBe(0);
    expect(lines.map((line) => line.slice(25, 39))).toEqual(
      ['a:1', 'node-b:1', 'a:2', 'a:3', 'node-b:2', 'node-b:3', 'a:4', 'node-b:4', 'a:6', 'a:66']
        .map((one) => one.split(':'))
        .map(([node = '', seq = '']) => `${node.padEnd(6)} ${seq.padStart(6)} `),
    );
    expect(lines.at(-1)).toMatch(
      /^2026-01-02T10:01:02.130Z a {10}66 members.observed {11}membership.memberSuspected → membership.removingMember .*S11: .*member c/,
    );
  });

  test('respects --from and --until', async () => {
    const seqs = async (...args: string[]) => {
      const { lines } = await replay('--states', ...args, 'removal.jsonl');
      return lines.map((line) => Number(line.slice(26, 33)));
    };
    expect(await seqs('--from', '3', '--until', '6')).toEqual([3, 4, 6]);
    expect(await seqs('--from', '2s')).toEqual([6, 66]);
    expect(await seqs('--until', '10:01:02.1')).toEqual([1, 2, 3, 4, 6]);
    expect(await seqs('--from', '2026-01-02T10:01:00Z')).toEqual([66]);
  });

  test('prints JSON lines with --format json', async () => {
    const { lines } = await replay('--states', '--format', 'json', 'removal.jsonl');
    const records = lines.map((line) => JSON.parse(line));
    expect(records).toHaveLength(6);
    expect(records[5]).toMatchObject({ seq: 66, effects: [{ reason: { rule: 'S11' } }] });
  });
});

describe('--why', () => {
  test('shows the event, the decision with its facts and rule, and what changed', async () => {
    const { exit, out } = await replay('--why', '66', 'removal.jsonl');
    expect(exit).toBe(0);
    expect(out).toContain('2 of 3 members responded to the health check.');
    expect(out).toContain('act via restart-existing, decided at entry 2');
    expect(out).toContain('ownData = readable');
    expect(out).toContain('[removalIsDue] (S11)');
    expect(out).toContain('S11: A member is removed only on sustained, independent evidence');
    expect(out).toContain(
      'start removeMember (S11: all checks have shown member c as down for 1 m',
    );
    expect(out).toMatch(/ suspicions: .* → /);
    const json = JSON.parse((await replay('--why', '66', '--format=json', 'removal.jsonl')).out);
    expect(json).toMatchObject({ seq: 66, decision: { rule: 'S9' }, decidedAtSeq: 2 });
  });

  test('shows the recorded entry after a divergence', async () => {
    await write('early.jsonl', removalRun(), (entry) =>
      entry.seq === 3 ? { ...entry, effects: [] } : entry,
    );
    const { exit, out, err } = await replay('--why', '66', 'early.jsonl');
    expect([exit, out]).toEqual([1, expect.stringContaining('start removeMember (S11')]);
    expect(err).toContain('diverges at entry 3');
    expect(out).toContain('transitions: unknown');
    expect(out).not.toContain('[removalIsDue]');
  });

  test('lists only the transitions that were taken', async () => {
    const { out } = await replay('--why', '3', 'removal.jsonl');
    expect(out.match(/member\.etcd\.launching → .*/g)).toEqual([
      expect.stringContaining(': done: launchEtcd'),
    ]);
  });
});

describe('a diagram', () => {
  test('marks the states that were active', async () => {
    const { out } = await replay(
      '--format',
      'mermaid',
      '--until',
      '4',
      '--chart',
      'member',
      'removal.jsonl',
    );
    expect(out).toMatch(/class .*member_active_etcd_up_healthy.* active/);
    expect(out).not.toMatch(/class .*member_active_etcd_launching.* active/);
    const svg = (await replay('--svg', 'removal.jsonl')).out;
    expect(svg).toMatch(
      /class="[^"]*\bactive\b[^"]*" data-state="membership.active.removingMember"/,
    );
    expect(svg).toContain('entry 67');
    const file = join(directory, 'then.svg');
    expect((await replay(`--svg=${file}`, 'removal.jsonl')).out).toBe('');
    expect(await readFile(file, 'utf8')).toBe(svg);
  });

  test('requires the logs of a single node', async () => {
    await write('c.jsonl', settledRun({}, 'c'));
    const { exit, err } = await replay('--svg', 'removal.jsonl', 'c.jsonl');
    expect([exit, err]).toEqual([2, expect.stringContaining('these logs are from a, c')]);
  });
});

describe('--what-if', () => {
  test('prints the first decision that differs, both sides', async () => {
    const { exit, out } = await replay('--what-if', 'health-check-timeout=20s', 'removal.jsonl');
    expect(exit).toBe(0);
    expect(out).toMatch(/^a would have acted differently at entry 26, 2026-01-02T10:00:22.130Z/);
    expect(out).toMatch(/State, as recorded\n.*membership.memberSuspected/);
    expect(out).toMatch(/State, with --what-if\n.*membership.removingMember/);
    expect(out).toMatch(/Effects, with --what-if\n {2}start removeMember \(S11: .*20 s/);
  });

  test('reports the number of entries if nothing differs', async () => {
    const { exit, out } = await replay('--what-if', 'learner-timeout=1h', 'removal.jsonl');
    const output = 'With learner-timeout=1h, no decision would have changed in 67 entries.\n';
    expect([exit, out]).toEqual([0, output]);
  });
});

describe('bad input exits with 2 and a clear message', () => {
  test.each([
    [['--data-dir', '/nowhere'], 'Cannot read the event log /nowhere/e2d/events'],
    [['--until', 'soon', 'removal.jsonl'], '--until "soon" must be a sequence number'],
    [['--until', '900', 'removal.jsonl'], 'These logs have no entry 900 of a'],
    [['--from', '2030-01-01', 'removal.jsonl'], 'no entry at 2030-01-01T00:00:00.000Z'],
    [['--why', 'z:3', 'removal.jsonl'], 'Cannot find the run z. These logs contain a.'],
    [['--what-if', 'log-level=info', 'removal.jsonl'], 'Choose one of: required-cluster-size,'],
    [['--what-if', 'n=2', 'removal.jsonl'], '--what-if n "2" must be 1, 3, 5 or 7.'],
    [['--what-if', 'n', 'removal.jsonl'], 'must be KEY=VALUE'],
    [['--states', '--why', '3', 'removal.jsonl'], 'cannot be used together: --states, --why'],
    [
      ['--why', '3', '--until', '4', 'removal.jsonl'],
      '--why cannot be used with --from or --until',
    ],
    [['--svg', '--format', 'json', 'removal.jsonl'], '--svg cannot be used with --format json.'],
    [['none.jsonl'], 'Cannot read the event log'],
  ])('%j', async (args, message) => {
    const { exit, out, err } = await replay(...args);
    expect({ exit, out }).toEqual({ exit: 2, out: '' });
    expect(err).toContain(message);
  });

  test('an entry number that is in two runs needs a run label', async () => {
    await write('two.jsonl', settledRun({}, 'a', '2026-01-02T11:00:00.000Z'));
    const { exit, err } = await replay('--why', '3', 'removal.jsonl', 'two.jsonl');
    expect([exit, err]).toEqual([
      2,
      expect.stringContaining('Entry 3 is ambiguous, because the logs contain 2 runs: a#1, a#2.'),
    ]);
    const { out } = await replay('--why', 'a#2:3', 'removal.jsonl', 'two.jsonl');
    expect(out).toMatch(/^Entry 3 of a#2, 2026-01-02T11:00:00.030Z/);
  });
});

test('the segment files of one run give one line, in any order', async () => {
  const run = removalRun().cut();
  run.after(10).send(probe());
  const [first, second] = run.segments;
  if (!first || !second) throw new Error('no segments');
  await writeFile(join(directory, '1.jsonl'), textOf({ segments: [first] }));
  await writeFile(join(directory, '2.jsonl'), textOf({ segments: [second] }));
  const { exit, out } = await replay('2.jsonl', '1.jsonl');
  expect([exit, out]).toEqual([
    0,
    expect.stringMatching(/^a: no decision differs .* Compared 68 of 68/),
  ]);
});
