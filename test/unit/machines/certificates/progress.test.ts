import { describe, expect, test } from 'vitest';
import {
  isDroppedCaBack,
  type RotationProgress,
  rotationDemand,
  rotationWork,
} from '../../../../machines/certificates/progress.ts';

const progress = (
  files: RotationProgress['files'][number],
  etcd: RotationProgress['files'][number] | null,
  certificate: RotationProgress['certificates'][number],
): RotationProgress => ({
  files: [files],
  etcd: etcd && [etcd, 'neither'],
  certificates: [certificate],
});

describe('a node’s next rotation step', () => {
  test.each([
    ['trust-both', progress('old', 'old', 'old'), 'trust-both'],
    ['trust-both', progress('new', 'new', 'new'), null],
    ['trust-both', progress('unread', 'old', 'old'), 'trust-both'],
    ['trust-both', progress('both', 'old', 'old'), null],
    ['trust-both', progress('both', 'both', 'old'), null],
    ['trust-both', progress('neither', null, 'other'), null],
    ['reissue', progress('old', 'old', 'old'), 'trust-both'],
    ['reissue', progress('both', 'old', 'old'), null],
    ['reissue', progress('both', null, 'old'), null],
    ['reissue', progress('both', 'both', 'old'), 'take-certificates'],
    ['reissue', progress('both', 'both', 'new'), null],
    ['reissue', progress('new', 'new', 'new'), null],
    ['reissue', progress('both', 'both', 'other'), null],
    ['drop-old', progress('both', 'both', 'old'), 'take-certificates'],
    ['drop-old', progress('both', 'both', 'unread'), 'take-certificates'],
    ['drop-old', progress('both', 'both', 'new'), 'drop-old'],
    ['drop-old', progress('new', 'both', 'new'), null],
    ['drop-old', progress('neither', 'neither', 'other'), null],
    // Members that were offline still have outdated files.
    ['done', progress('both', 'both', 'new'), 'drop-old'],
    ['done', progress('new', 'both', 'new'), null],
    ['done', progress('old', 'old', 'old'), null],
    ['aborted', progress('both', 'both', 'old'), 'drop-new'],
    ['aborted', progress('old', 'old', 'old'), null],
    ['abort', progress('both', 'both', 'old'), 'drop-new'],
    ['abort', progress('old', 'both', 'old'), null],
    ['abort', progress('both', 'both', 'new'), null],
  ] as const)('in phase %s, with progress %j, is %s', (phase, ownProgress, work) => {
    expect(rotationWork(phase, ownProgress)).toBe(work);
  });
});

describe('the rotation work required of a node', () => {
  const isNew = { hasFinished: false, isReissued: false };

  test('includes installing certificates only after they have been reissued', () => {
    const ready = progress('both', 'both', 'old');
    expect(rotationDemand('reissue', ready, isNew)).toEqual({ work: null });
    const reissued = { ...isNew, isReissued: true };
    expect(rotationDemand('reissue', ready, reissued)).toEqual({ work: 'take-certificates' });
  });

  test('after the rotation applies only to a node that never dropped the old CA', () => {
    const late = progress('both', 'both', 'new');
    const finished = { ...isNew, hasFinished: true };
    expect(rotationDemand('done', late, isNew)).toEqual({ work: 'drop-old' });
    expect(rotationDemand('done', late, finished)).toBeNull();
    expect(rotationDemand('done', progress('new', 'new', 'new'), isNew)).toBeNull();
    expect(isDroppedCaBack('done', late, finished)).toBe(true);
    expect(isDroppedCaBack('done', late, isNew)).toBe(false);
  });
});
