import { expect, test } from 'vitest';
import type { OwnData } from '../../../../machines/disk-facts.ts';
import type { Identity, LogEnd } from '../../../../machines/facts.ts';
import { createEffects } from '../../../../src/node/effects.ts';
import { hostCheck, identity } from '../../../support/builders.ts';
import { nodeOn } from '../../node/scripted-host.ts';

const reason = { rule: 'S15', sentence: 'an operator has the cluster built anew' } as const;
const order = { kind: 'rebuild', snapshotId: null, lineage: 'l1' } as const;
const owner = { memberId: 'a1', clusterId: 'c1' };
const signal = new AbortController().signal;

const logTo = (logEnd: LogEnd): OwnData => ({ kind: 'readable', member: owner, logEnd });

/** Chooses a rebuild while the log ends at `from`, and installs it when the data is `to`. */
async function rebuild({ from, to }: { readonly from: LogEnd; readonly to: OwnData }) {
  const { resources } = await nodeOn({});
  let data = logTo(from);
  const choice = { id: 'data-of-a1', sha256: 'ff', revision: 9, replaces: 'l1' };
  const host = {
    ...resources.host,
    inspectData: async () => hostCheck({ data }),
    chooseSnapshot: async () => {
      // Writes that arrive while the copy is made may or may not be included in it.
      data = to;
      return { choice, passedOver: [] };
    },
    installSnapshot: async () => ({ movedTo: 'member.x' }),
  };
  const { chooseSnapshot, installSnapshot } = createEffects({ ...resources, host });
  const chosen = await chooseSnapshot({ order, lineages: [], foundFit: null, reason }, signal);
  const snapshot = { ...chosen.choice, isRebuild: true } as const;
  const plan = { id: 'p1', coordinator: 'id-a', members: [], snapshot };
  return installSnapshot({ plan, reason }, signal);
}

test('a cluster without later writes is rebuilt', async () => {
  const from = { term: 4, index: 90, revision: 70 };
  expect(await rebuild({ from, to: logTo({ term: 4, index: 90 }) })).toEqual({
    movedTo: 'member.x',
  });
  expect(await rebuild({ from, to: { kind: 'none' } })).toEqual({ movedTo: 'member.x' });
});

test.each([
  { term: 4, index: 91 },
  { term: 5, index: 90 },
])('S2: one whose log now ends at $term/$index is not: it had quorum meanwhile', async (to) => {
  await expect(rebuild({ from: { term: 4, index: 90 }, to: logTo(to) })).rejects.toMatchObject({
    code: 'E2D_DATA_AT_STAKE',
    message: expect.stringContaining('the cluster accepted writes after it started'),
  });
});

test('S1: a rebuild is refused, with the cause, if the log is unreadable by then', async () => {
  const to = { kind: 'unknown', problem: 'the disk has not responded for 10 s' } as const;
  await expect(rebuild({ from: { term: 4, index: 90 }, to })).rejects.toMatchObject({
    code: 'E2D_DISK',
    message: expect.stringContaining('has not responded'),
  });
});

test('data that is still in place is reused without being moved', async () => {
  const snapshot = {
    id: 's1',
    sha256: 'ff',
    revision: 9,
    replaces: 'l1',
    isRebuild: true,
  } as const;
  const plan = { id: 'p1', coordinator: 'id-a', members: [], snapshot };
  const interrupted: Identity = identity('a', { plan: { stage: 'launched', plan } });
  const { resources, written } = await nodeOn({ identity: interrupted, isStaged: true });
  const host = { ...resources.host, readOwner: async () => owner };
  const recovered = await createEffects({ ...resources, host }).takeDataBack({ reason }, signal);
  expect(recovered).toMatchObject({ ...owner, lineage: 'l1', plan: null });
  expect(written).toEqual([recovered]);
});
