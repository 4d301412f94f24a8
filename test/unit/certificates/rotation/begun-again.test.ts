import { expect, test } from 'vitest';
import type { Member } from '../../../../machines/facts.ts';
import {
  abortRotation,
  advanceRotation,
  beginRotation,
  readRotationState,
} from '../../../../src/certificates/rotation/carry-out-rotation.ts';
import { writeRotationReport } from '../../../../src/etcd/pki/rotation-register.ts';
import { issue, now, reportOf, rotationOf, testAuthority } from './authorities.ts';
import { Keys } from './stage.ts';

const [old, fresh] = [await testAuthority('old'), await testAuthority('new')];
const { certificate } = await issue(fresh, 'peer');
const bounds = { timeoutMs: 1_000 };

/** The CAs that each member still trusts after a restore erased the rotation state. */
const trusted = {
  a: [fresh.fingerprint],
  c: [old.fingerprint, fresh.fingerprint],
};
const members: readonly Member[] = Object.keys(trusted).map((name) => ({
  id: name,
  name,
  learner: false,
  peerUrls: ['https://127.0.0.1:2380'],
  clientUrls: ['https://127.0.0.1:2379'],
}));

test('a rotation restarted during drop-old advances to drop-old and cannot be aborted', async () => {
  const endpoint = new Keys().endpoint(members, async () => undefined);
  const parts = { endpoint, authority: fresh.authority, mayDropOld: true, now: () => now, bounds };
  const told = async () => {
    const { rotation } = await readRotationState(endpoint, bounds);
    for (const [id, authorities] of Object.entries(trusted)) {
      const facts = { trusted: authorities, certificate };
      const report = reportOf(rotation ?? rotationOf(old, fresh), facts);
      await writeRotationReport(endpoint, id, { report, bounds });
    }
    const state = await readRotationState(endpoint, bounds);
    return { ...state, rotation: state.rotation ?? rotationOf(old, fresh) };
  };

  await told();
  expect(await beginRotation(await readRotationState(endpoint, bounds), old, parts)).toBe(true);
  await expect(abortRotation(await told(), parts)).rejects.toThrow(
    /Cannot abort the CA rotation, .* already have certificates from the new CA .* \(a, c\)/,
  );
  expect(await advanceRotation(await told(), parts)).toEqual({ kind: 'advance', to: 'reissue' });
  expect(await advanceRotation(await told(), parts)).toEqual({ kind: 'advance', to: 'drop-old' });
  expect(await advanceRotation(await told(), parts), 'until c trusts the new one alone').toEqual({
    kind: 'wait',
  });
});

test('of two operators who read the same state, only one reissues the certificates', async () => {
  const endpoint = new Keys().endpoint(members, async () => undefined);
  const parts = { endpoint, authority: fresh.authority, mayDropOld: false, now: () => now, bounds };
  const facts = {
    trusted: [old.fingerprint, fresh.fingerprint],
    certificate: (await issue(old, 'peer')).certificate,
  };
  const reported = async () => {
    const { rotation } = await readRotationState(endpoint, bounds);
    const report = reportOf(rotation ?? rotationOf(old, fresh), facts);
    for (const { id } of members) await writeRotationReport(endpoint, id, { report, bounds });
    const state = await readRotationState(endpoint, bounds);
    return { ...state, rotation: state.rotation ?? rotationOf(old, fresh) };
  };

  await reported();
  await beginRotation(await readRotationState(endpoint, bounds), old, parts);
  expect(await advanceRotation(await reported(), parts)).toEqual({
    kind: 'advance',
    to: 'reissue',
  });
  const state = await reported();
  expect(await advanceRotation(state, parts)).toMatchObject({ kind: 'reissue' });
  expect(await advanceRotation(state, parts)).toEqual({ kind: 'overtaken' });
});
