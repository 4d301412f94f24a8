import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openBundles } from '../../../src/cli/bundle/open-bundles.ts';
import { openLogs } from '../../../src/node/event-log/open-logs.ts';
import { readLog, readText } from '../../../src/tools/inspect-page/page/read-log.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import {
  fixturePath,
  readFixture,
  releases,
  releasesSince020,
  releasesSince030,
  unpack,
} from './releases.ts';

const root = temporaryDirectory('compatibility');

/** The tests only read the logs, so each archive is unpacked once. */
function unpackLogs(release: string, archive: 'node' | 'backup-only' = 'node'): string {
  const directory = join(root, release, archive);
  if (!existsSync(directory)) unpack(release, archive, directory, { exclude: 'member' });
  return join(directory, archive === 'node' ? 'data/e2d' : 'state', 'events');
}

test.each(releases)('every entry of the event logs of %s can be read', async (release) => {
  const notes: unknown[] = [];
  const read = [];
  for (const run of await openLogs([unpackLogs(release)], { onNote: (n) => notes.push(n) })) {
    const events = [];
    for await (const line of run.lines()) if ('event' in line) events.push(line.event.type);
    read.push({ run: run.run, events });
  }
  const written = JSON.stringify(readFixture(release, 'contents.json').eventLogs);
  expect(read).toEqual(JSON.parse(written.replace(/xstate\.after\.(\w+)[\w.]+/g, 'timer.$1')));
  expect(notes).toEqual([]);
});

async function comparedEntries(path: string): Promise<number[]> {
  const { exit, out, err } = await callE2d('replay', path, '--format', 'json');
  expect(exit, err).toBe(0);
  return JSON.parse(out).runs.map(({ entries }: { entries: number }) => entries);
}

test.each(releasesSince020)('the event logs of %s are compared to the end', async (release) => {
  const { eventLogs } = readFixture(release, 'contents.json');
  expect(await comparedEntries(unpackLogs(release))).toEqual(
    eventLogs.map(({ events }: { events: string[] }) => events.length),
  );
});

test.each(releasesSince030)(
  'the event logs of e2d backup of %s are compared to the end',
  async (release) => {
    const { eventLogs } = readFixture(release, 'backup-only.json');
    expect(await comparedEntries(unpackLogs(release, 'backup-only'))).toEqual(
      eventLogs.map(({ events }: { events: string[] }) => events.length),
    );
  },
);

test.each(releasesSince020)(
  'the bundle of %s opens whole, and is compared to the end',
  async (release) => {
    const path = fixturePath(release, 'bundle.gz');
    const { node, bundle, bundleEntries } = readFixture(release, 'contents.json');
    const [opened] = (await openBundles([path])).bundles;
    expect(opened).toMatchObject({
      header: { createdAt: bundle.createdAt },
      nodes: [
        {
          status: { cluster: { lineage: node.lineage } },
          config: { name: node.name },
          warnings: [],
        },
      ],
    });
    expect(opened?.nodes[0]?.etcdLog).toHaveLength(bundle.nodes[0].etcdLogLines);
    expect(await comparedEntries(path)).toEqual(bundleEntries);
  },
);

test('the event logs of 3c31f5e0 are compared to the end, past an intended change', async () => {
  const { exit, out } = await callE2d('replay', unpackLogs('3c31f5e0'), '--format', 'json');
  expect(exit).toBe(0);
  expect(JSON.parse(out).runs).toMatchObject(
    readFixture('3c31f5e0', 'contents.json').eventLogs.map(({ events }: { events: string[] }) => ({
      entries: events.length,
      intendedChanges: [
        ...(events.includes('xstate.done.actor.stopReplacedEtcd')
          ? [{ id: 'rollback-grace' }, { id: 'finish-backup' }]
          : []),
        { id: 'stop-report' },
      ],
    })),
  );
});

test('the event logs of e8a18a6 are too old to compare, and open in every view', async () => {
  const logs = unpackLogs('e8a18a6');
  const { length } = readFixture('e8a18a6', 'contents.json').eventLogs[1].events;
  for (const [args, text] of [
    [[], `Compared 0 of ${length} entries.`],
    [['--why', `n1#2:${length}`], 'transitions: unknown'],
    [['--states'], '→ stopped'],
    [['--why', `n1#2:${length}`], 'after:  stopped'],
  ] as const) {
    const { exit, out, err } = await callE2d('replay', logs, ...args);
    expect([exit, out]).toEqual([0, expect.stringContaining(text)]);
    expect(out + err).toContain('too old to compare');
  }
});

test.each(releases)('the web page reads every entry of the event logs of %s', async (release) => {
  const counts = [];
  for (const { segments } of await openLogs([unpackLogs(release)])) {
    const file = new File([readFileSync(segments[0]?.file ?? '')], 'log');
    const { steps, note } = readLog(file.name, await readText(file));
    expect(note).toBeNull();
    counts.push(steps.reduce((sum, { times }) => sum + times, 0));
  }
  const { eventLogs } = readFixture(release, 'contents.json');
  expect(counts).toEqual(eventLogs.map(({ events }: { events: string[] }) => events.length));
});
