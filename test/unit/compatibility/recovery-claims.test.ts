import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { openFileStore } from '../../../src/adapters/object-stores/directory/store.ts';
import { RecoveryClaims } from '../../../src/cluster/recovery/recovery-claims.ts';
import { checkSoleRecovery } from '../../../src/cluster/recovery/sole-recovery.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { readFixture, releasesSince050, unpack } from './releases.ts';

describe.each(releasesSince050)('S15: the recovery claims of %s', (release) => {
  const { lineage, node } = readFixture(release, 'recovery.json');
  const { signal } = new AbortController();

  function openStore() {
    const store = join(unpack(release, 'recovery', temporaryDirectory('compatibility')), 'store');
    const { objects } = openFileStore(store);
    const warnings: string[] = [];
    const checkOnOtherNode = () =>
      checkSoleRecovery({
        lineage,
        node: { name: 'other', clientUrl: 'http://other:2379' },
        ignored: null,
        commandIgnoring: (name) => `e2d recover --ignore-recovery-on ${name}`,
        withObjects: (work) => work(objects),
        warn: (message) => warnings.push(message),
        signal,
      });
    return { objects, claims: join(store, 'e2d.recovery', lineage), warnings, checkOnOtherNode };
  }

  test('each claim opens whole, with its outcome', async () => {
    const { objects, claims } = openStore();
    for (const [number, outcome] of [
      [2, 'finished'],
      [1, 'failed'],
    ] as const) {
      const directory = join(claims, `0000000${number}`);
      const by = JSON.parse(readFileSync(join(directory, 'claim.json'), 'utf8'));
      const latest = await new RecoveryClaims(objects, lineage, { signal }).latest();
      expect(latest).toEqual({ number, by: { ...by, ...node }, outcome });
      rmSync(directory, { recursive: true });
    }
  });

  test('a recovery after a finished one warns, and claims the next number', async () => {
    const { claims, warnings, checkOnOtherNode } = openStore();
    const run = await checkOnOtherNode();
    expect(warnings).toEqual([expect.stringContaining(`already recovered on ${node.name}`)]);
    await run(async () => {});
    expect(readdirSync(join(claims, '00000003'))).toEqual(['claim.json', 'finished.json']);
  });

  test('a claim without an outcome blocks another node', async () => {
    const { claims, checkOnOtherNode } = openStore();
    rmSync(join(claims, '00000002/finished.json'));
    await expect(checkOnOtherNode()).rejects.toMatchObject({
      code: 'E2D_RESTORE_REFUSED',
      message: expect.stringContaining(node.clientUrl),
    });
  });
});
