import { expect, test } from 'vitest';
import { type Platform, shell } from '../../../machines/advice/platform.ts';
import { clusterSize, outsideHelm } from '../../../machines/advice/wording.ts';
import {
  advise,
  renderAdvice,
  restartWith,
  runCommand,
  takeAction,
} from '../../../machines/remedy.ts';

const helm: Platform = { kind: 'helm', pod: { name: 'db-1', namespace: 'shop' }, release: 'db' };

test('a platform changes the text of a remedy, and none of its other reported fields', () => {
  const text = 'Upgrade the release with replicaCount=3.';
  expect(renderAdvice(advise(restartWith(clusterSize(3))), helm)).toEqual({
    command: text,
    remedies: [{ kind: 'action', action: 'change-flags', flags: ['-n', '3'], text }],
  });
});

test('a remedy is offered only where it applies', () => {
  const advice = advise(
    runCommand(['recover']),
    takeAction('change-flags', [outsideHelm('Move it.')]),
  );
  expect(renderAdvice(advice, shell).remedies).toHaveLength(2);
  expect(renderAdvice(advice, helm).remedies).toMatchObject([{ args: ['recover'] }]);
});

test('a bare command stays bare, and a wait without a command gets none', () => {
  const advice = advise(runCommand(['recover']));
  expect(renderAdvice(advice, helm).command).toBe('e2d recover');
  expect(renderAdvice({ ...advice, command: null }, helm).command).toBeNull();
});
