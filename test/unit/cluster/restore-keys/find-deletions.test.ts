import { expect, test } from 'vitest';
import { Deletions } from '../../../../src/cluster/restore-keys/undo/find-deletions.ts';
import { putOf, revisionOf } from '../backup/change-log/segments/samples.ts';
import { encrypted } from './memory-plan.ts';

test('S39: an encrypted write is a mark while its namespace is being emptied', async () => {
  const [namespace, secret] = ['/registry/namespaces/a', '/registry/secrets/a/a'];
  const claim = (name: string) => `/registry/persistentvolumeclaims/a/${name}`;
  const withMetadata = (metadata: object) =>
    JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata });
  const deletions = new Deletions({ first: 1, endMs: 0, deleted: [namespace] }, '/registry');
  // Each revision is written in the second of its number.
  for (const [revision, key, value] of [
    [1, namespace, withMetadata({ deletionTimestamp: 'then' })],
    [2, secret, encrypted],
    [3, '/registry/secrets/other/a', encrypted],
    [4, namespace, withMetadata({})],
    [5, secret, encrypted],
    [6, claim('in-the-last-pass'), encrypted],
    [60, claim('resized'), encrypted],
  ] as const)
    await deletions.add(revisionOf(revision, [putOf(key, value, { version: 2 })]));
  expect([...deletions.hiddenMarks]).toEqual([2, 6]);
});
