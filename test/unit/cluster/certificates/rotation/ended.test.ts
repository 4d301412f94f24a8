import { firstValueFrom } from 'rxjs';
import { expect, test } from 'vitest';
import { rotationKey } from '../../../../../src/adapters/etcd/e2d-keys/keys.ts';
import { RotationFollower } from '../../../../../src/cluster/certificates/rotation/follow-rotation.ts';
import { issue, now, rotationOf, testCa } from './authorities.ts';
import { FakeKeyspace } from './stage.ts';

const [oldCa, newCa] = [await testCa('old'), await testCa('new')];
const both = `${oldCa.certificate}${newCa.certificate}`;

test.each([
  ['done', newCa, oldCa],
  ['aborted', oldCa, newCa],
] as const)(
  'after a rotation is %s, a CA that an operator adds back is kept, with a warning',
  async (phase, kept, retired) => {
    const disk = new Map([['ca', both]]);
    disk.set('peer', (await issue(kept, 'peer')).certificate);
    const own = new FakeKeyspace().endpoint([], async () => undefined);
    await own.put(rotationKey, JSON.stringify(rotationOf(oldCa, newCa, phase)));
    const warnings: string[] = [];
    /** Runs one check of the follower, and returns the work that it finds. */
    const workOf = async (follower: RotationFollower) => {
      await follower.refresh();
      return (await firstValueFrom(follower.demand$))?.work ?? null;
    };
    const start = () =>
      new RotationFollower({
        files: { trusted: ['ca'], pairs: [{ role: 'peer', certFile: 'peer', keyFile: 'key' }] },
        own,
        member: () => ({ id: 'a', name: 'a' }),
        trustOfEtcd: () => null,
        reloadCertificates: async () => undefined,
        clock: { wallTime: () => now, setTimeout: () => null, clearTimeout: () => undefined },
        log: {
          info: () => undefined,
          warn: (warning: unknown) => void warnings.push(String(warning)),
        },
        access: {
          read: async (path) => disk.get(path) ?? '',
          replace: async (files) => {
            for (const { path, content } of files) disk.set(path, content);
          },
        },
      });

    const first = start();
    const work = await workOf(first);
    expect(work, 'what was away meanwhile').toBe(phase === 'done' ? 'drop-old' : 'drop-new');
    if (work !== null) await first.follow(work);
    expect(disk.get('ca')).toBe(kept.certificate);

    disk.set('ca', both);
    for (const follower of [first, first, start()]) {
      expect(await workOf(follower)).toBeNull();
      await follower.follow(phase === 'done' ? 'drop-old' : 'drop-new');
    }
    expect(disk.get('ca')).toBe(both);
    const warning = expect.stringContaining(`The retired CA ${retired.fingerprint} is back in`);
    expect(warnings, 'once by each e2d').toEqual([warning, warning]);
  },
);
