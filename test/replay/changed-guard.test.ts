import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { charts } from '../../machines/index.ts';
import { callE2d } from '../support/call-e2d.ts';
import { setsDirectory } from './read-story.ts';

test('a changed guard makes replay fail at the decision that it changes', async () => {
  for (const { implementations } of Object.values(charts)) {
    const guards: Record<string, unknown> = implementations.guards;
    const original = guards['removalIsDue'];
    if (original === undefined) continue;
    guards['removalIsDue'] = () => false;
    onTestFinished(() => void Object.assign(guards, { removalIsDue: original }));
  }
  const { exit, out } = await callE2d('replay', join(setsDirectory, '3c31f5e0/replacement'));
  expect(exit).toBe(1);
  expect(out).toMatch(/recorded: start removeMember \(S11: .*\n {4}replayed: none\n/);
});
