import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openLogs } from '../../../src/journal/open-logs.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { readFixture, releases, unpack } from './releases.ts';

function unpackLogs(release: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'e2d-compatibility-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return join(unpack(release, 'node', directory), 'data/e2d/events');
}

test.each(releases)('every entry of the event logs of %s can be read', async (release) => {
  const notes: unknown[] = [];
  const read = [];
  for (const run of await openLogs([unpackLogs(release)], { onNote: (n) => notes.push(n) })) {
    const events = [];
    for await (const line of run.lines()) if ('event' in line) events.push(line.event.type);
    read.push({ run: run.run, events });
  }
  expect(read).toEqual(readFixture(release, 'contents.json').eventLogs);
  expect(notes).toEqual([]);
});

// Exit code 1 means that today's statechart decides differently. Exit code 2 means unreadable.
test.each(releases)('e2d replay opens the event logs of %s', async (release) => {
  const { exit, out, err } = await callE2d('replay', unpackLogs(release), '--format', 'json');
  expect([0, 1], err).toContain(exit);
  expect(JSON.parse(out).runs).toHaveLength(readFixture(release, 'contents.json').eventLogs.length);
});
