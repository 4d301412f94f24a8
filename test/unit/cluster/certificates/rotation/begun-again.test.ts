import { expect, test } from 'vitest';
import type { Member } from '../../../../../machines/facts.ts';
import {
  abortRotation,
  advanceRotation,
  beginRotation,
  readRotationState,
} from '../../../../../src/cluster/certificates/rotation/rotation-operations.ts';
import { writeRotationReport } from '../../../../../src/cluster/certificates/rotation/rotation-register.ts';
import { issue, now, reportOf, rotationOf, testCa } from './authorities.ts';
import { FakeKeyspace } from './stage.ts';

const [oldCa, newCa] = [await testCa('old'), await testCa('new')];
const { certificate } = await issue(newCa, 'peer');
const bounds = { timeoutMs: 1_000 };

/** The CAs that each member still trusts after a restore erased the rotation state. */
const trusted = {
  a: [newCa.fingerprint],
  c: [oldCa.fingerprint, newCa.fingerprint],
};
const members: readonly Member[] = Object.keys(trusted).map((name) => ({
  id: name,
  name,
  learner: false,
  peerUrls: ['https://127.0.0.1:2380'],
  clientUrls: ['https://127.0.0.1:2379'],
}));

test('a rotation restarted during drop-old advances to drop-old and cannot be aborted', async () => {
  const endpoint = new FakeKeyspace().endpoint(members, async () => undefined);
  const deps = { endpoint, ca: newCa.ca, mayDropOld: true, now: () => now, bounds };
  const writeReports = async () => {
    const { rotation } = await readRotationState(endpoint, bounds);
    for (const [id, authorities] of Object.entries(trusted)) {
      const facts = { trusted: authorities, certificate };
      const report = reportOf(rotation ?? rotationOf(oldCa, newCa), facts);
      await writeRotationReport(endpoint, id, { report, bounds });
    }
    const state = await readRotationState(endpoint, bounds);
    return { ...state, rotation: state.rotation ?? rotationOf(oldCa, newCa) };
  };

  await writeReports();
  expect(await beginRotation(await readRotationState(endpoint, bounds), oldCa, deps)).toBe(true);
  await expect(abortRotation(await writeReports(), deps)).rejects.toThrow(
    /Cannot abort the CA rotation, .* already have certificates from the new CA .* \(a, c\)/,
  );
  expect(await advanceRotation(await writeReports(), deps)).toEqual({
    kind: 'advance',
    to: 'reissue',
  });
  expect(await advanceRotation(await writeReports(), deps)).toEqual({
    kind: 'advance',
    to: 'drop-old',
  });
  expect(
    await advanceRotation(await writeReports(), deps),
    'until c trusts the new one alone',
  ).toEqual({
    kind: 'wait',
  });
});

test('of two operators who read the same state, only one reissues the certificates', async () => {
  const endpoint = new FakeKeyspace().endpoint(members, async () => undefined);
  const deps = { endpoint, ca: newCa.ca, mayDropOld: false, now: () => now, bounds };
  const facts = {
    trusted: [oldCa.fingerprint, newCa.fingerprint],
    certificate: (await issue(oldCa, 'peer')).certificate,
  };
  const reportAll = async () => {
    const { rotation } = await readRotationState(endpoint, bounds);
    const report = reportOf(rotation ?? rotationOf(oldCa, newCa), facts);
    for (const { id } of members) await writeRotationReport(endpoint, id, { report, bounds });
    const state = await readRotationState(endpoint, bounds);
    return { ...state, rotation: state.rotation ?? rotationOf(oldCa, newCa) };
  };

  await reportAll();
  await beginRotation(await readRotationState(endpoint, bounds), oldCa, deps);
  expect(await advanceRotation(await reportAll(), deps)).toEqual({
    kind: 'advance',
    to: 'reissue',
  });
  const state = await reportAll();
  expect(await advanceRotation(state, deps)).toMatchObject({ kind: 'reissue' });
  expect(await advanceRotation(state, deps)).toEqual({ kind: 'overtaken' });
});
