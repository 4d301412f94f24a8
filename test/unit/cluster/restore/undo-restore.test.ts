import { expect, test } from 'vitest';
import type { LogEnd } from '../../../../machines/facts.ts';
import { takeDataBack } from '../../../../src/cluster/restore/undo-restore.ts';
import { hostCheck, identity } from '../../../support/builders.ts';
import { nodeOn } from '../../node/scripted-host.ts';

const snapshot = { id: 's1', sha256: 'ff', revision: 9 };
const plan = { id: 'p1', coordinator: 'id-a', members: [], snapshot };
const restored = identity('a', { plan: { stage: 'launched', plan } });

async function undoRestore(logEnd: LogEnd) {
  const survey = hostCheck({ data: { kind: 'readable', member: null, logEnd } });
  const { resources, done } = await nodeOn({ identity: restored, survey });
  return { back: takeDataBack(resources.host), done };
}

test('S2: restored data that has never had a leader is moved aside', async () => {
  const { back, done } = await undoRestore({ term: 1, index: 4 });
  expect(await back).toEqual(restored);
  expect(done).toContain('move aside: unfollowed');
});

test('S2: data that may have accepted writes is kept, and the operator gets a remedy', async () => {
  const { back, done } = await undoRestore({ term: 2, index: 5 });
  await expect(back).rejects.toMatchObject({ remedy: expect.stringContaining('restore') });
  expect(done).not.toContain('move aside: unfollowed');
});
