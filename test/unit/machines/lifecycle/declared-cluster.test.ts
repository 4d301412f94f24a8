import { expect, test } from 'vitest';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import type { LifecycleFacts } from '../../../../machines/lifecycle/lifecycle-facts.ts';
import { identity, lifecycleFacts, peer } from '../../../support/builders.ts';

const peers = [peer('b'), peer('c')];
const alone = { peers: [], identity: identity('a', { requiredSize: 1 }) };

test('S7: nodes never create an empty cluster if it is declared to exist', () => {
  for (const nodes of [{ peers }, alone]) {
    for (const store of ['none', 'empty'] as const) {
      const facts = lifecycleFacts({ ...nodes, store });
      expect(decide(facts)).toMatchObject({ path: 'bootstrap-new' });
      expect(decide({ ...facts, clusterExists: true })).toMatchObject({ kind: 'ask', rule: 'S7' });
    }
  }
});

const source = {
  restoreFrom: { url: 's3://other/e2d', point: 'latest' },
  restoreSource: { problem: null },
};

test.each<[string, Partial<LifecycleFacts>]>([
  ['restart-existing', { data: { kind: 'readable', member: null } }],
  ['restore-from-snapshot', { store: 'snapshot' }],
  ['restore-from-snapshot', { ...alone, ...source }],
])('a declared cluster still takes the path %s', (path, changes) => {
  const facts = lifecycleFacts({ peers, clusterExists: true, ...changes });
  expect(decide(facts)).toMatchObject({ kind: 'act', path });
});
