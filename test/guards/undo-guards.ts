import type { Guard } from './guard.ts';

const file = 'test/unit/cluster/restore-keys/dangerous-writes.test.ts';
const ofUndo = 'test/unit/cluster/restore-keys/undo.test.ts';
const ofCommand = 'test/unit/cli/undo/gaps.heavy.mocks.test.ts';

export const undoGuards: readonly Guard[] = [
  {
    id: 'S39-unencrypted-value',
    rule: 'S39',
    guard: 'an unencrypted value is refused if its resource is encrypted now',
    prevents: 'The API server can no longer list any Secret.',
    file: 'src/cluster/restore-keys/check-conflicts.ts',
    find: 'return hasValues;',
    without: 'return false;',
    caughtBy: { file, test: 'an unencrypted value is refused' },
  },
  {
    id: 'S39-volume-without-claim',
    rule: 'S39',
    guard: 'a volume with the policy Delete is refused without its claim',
    prevents: 'Kubernetes destroys the data of the restored volume.',
    file: 'src/cluster/restore-keys/plan-keys.ts',
    find: 'await checkVolumes(planned, cluster, options);',
    without: '',
    caughtBy: { file, test: 'is refused if its claim is gone' },
  },
  {
    id: 'S39-claim-not-written',
    rule: 'S39',
    guard: 'a volume is not written after the write of its claim has failed',
    prevents: 'Kubernetes destroys the data of the restored volume.',
    file: 'src/cluster/restore-keys/check-volumes.ts',
    find: 'volume.needs = claim;',
    without: '',
    caughtBy: { file, test: 'is not written if the write of its claim fails' },
  },
  {
    id: 'S39-later-change',
    rule: 'S39',
    guard: 'an undo leaves a key that was changed again',
    prevents: 'A good write is reverted with the mistake.',
    file: 'src/cluster/restore-keys/key-verdict.ts',
    find: 'if (isUntouched || overwrite) return null;',
    without: 'if (live !== undefined || overwrite) return null;',
    caughtBy: { file: ofUndo, test: 'leaves a key that was changed again' },
  },
  {
    id: 'S39-deletes-no-object',
    rule: 'S39',
    guard: 'an undo deletes no key that may belong to Kubernetes',
    prevents: 'Finalizers are skipped, and a volume or a load balancer leaks.',
    file: 'src/cluster/restore-keys/key-verdict.ts',
    find: 'isKubernetesValue(value) || isKubernetesKey(key, root)',
    without: 'false',
    caughtBy: { file: ofUndo, test: 'never deletes a Kubernetes object' },
  },
  {
    id: 'S39-replaced-is-not-created',
    rule: 'S39',
    guard: 'a key that was deleted and written again does not count as created',
    prevents: '--delete-created deletes a key that existed before the mistake.',
    file: 'src/cluster/restore-keys/undo/nearby-writes.ts',
    find: 'new Set(deletions.values())',
    without: 'new Set()',
    caughtBy: { file: ofCommand, test: 'does not count as created' },
  },
  {
    id: 'S39-undated-writes',
    rule: 'S39',
    guard: 'writes that reached the backup late are not grouped',
    prevents: 'All good writes from a stop of the backup are reverted with the mistake.',
    file: 'src/cluster/restore-keys/undo/group-actions.ts',
    find: '(previous.isUndated || this.#last.isUndated)',
    without: 'false',
    caughtBy: { file: ofCommand, test: 'have no time, and are not grouped' },
  },
];
