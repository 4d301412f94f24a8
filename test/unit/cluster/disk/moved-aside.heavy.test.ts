import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import type { Identity } from '../../../../machines/facts.ts';
import type { EndpointPool } from '../../../../src/adapters/etcd/client/endpoint-pool.ts';
import { writeIdentity } from '../../../../src/adapters/etcd/data-dir/identity-file.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { createLog } from '../../../../src/base/log/create-log.ts';
import { createRealHost } from '../../../../src/node/real-host.ts';
import { plan } from '../../../support/bound-to-go-back.ts';
import { identity } from '../../../support/builders.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { load } from '../../base/config/machine.ts';

const checkIntervalMs = 1_800_000;
/** Ten days. */
const checkCount = 480;
let dataDir: string;
beforeEach(() => {
  dataDir = temporaryDirectory('aside');
});

/** Whether data that e2d moves aside still exists after ten days without a restart of e2d. */
async function existsAfterTenDays(known: Identity): Promise<boolean> {
  let now = Date.now();
  const clock = { ...systemClock, wallTime: () => new Date(now) };
  const config = await load({ flags: { 'data-dir': dataDir } });
  const log = createLog({ level: 'fatal', format: 'json' });
  const endpoints = {} as EndpointPool;
  const host = await createRealHost(config, { clock, log, endpoints, certificates: null });
  mkdirSync(config.stateDir, { recursive: true, mode: 0o700 });
  await writeIdentity(config.stateDir, known);
  mkdirSync(join(dataDir, 'member', 'wal'), { recursive: true });
  const movedTo = await host.moveDataAside('removed');
  for (let check = 0; check <= checkCount; check += 1) {
    await host.expireMovedAside();
    now += checkIntervalMs;
  }
  return existsSync(movedTo ?? '');
}

test('S3: moved-aside data expires without a restart of e2d', async () => {
  expect(await existsAfterTenDays(identity('a', { memberId: 'a1' }))).toBe(false);
});

test('S18: data from before a restore is kept while no peer has followed the restore', async () => {
  expect(await existsAfterTenDays(identity('a', { plan: { stage: 'launched', plan } }))).toBe(true);
});
