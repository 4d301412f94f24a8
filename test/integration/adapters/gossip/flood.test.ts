import { afterEach, describe, expect, test } from 'vitest';
import { type Flood, FloodedPool, type PoolHealth } from '../../../support/flooded-pool.ts';

const measureMs = 5_000;
let pool: FloodedPool | undefined;

afterEach(() => pool?.stop());

async function measure(flood: Flood): Promise<PoolHealth> {
  await pool?.stop();
  pool = new FloodedPool();
  await pool.start();
  return pool.watch(flood, measureMs);
}

/** Other programs may compete for the CPU, so the best of three measurements counts. */
async function measureUntil(flood: Flood, isHealthy: (health: PoolHealth) => boolean) {
  const seen: PoolHealth[] = [];
  for (let attempt = 0; attempt < 3; attempt += 1) {
    seen.push(await measure(flood));
    if (seen.some(isHealthy)) break;
  }
  return seen;
}

describe('a full-speed flood without the gossip key', () => {
  test.each<{ flood: Flood; leastFlood: number; answered: number }>([
    // The kernel drops the packets that a node cannot read in time, regardless of the sender.
    { flood: 'packets', leastFlood: 20_000, answered: 0.4 },
    { flood: 'largePackets', leastFlood: 5_000, answered: 0.4 },
    { flood: 'streams', leastFlood: 500, answered: 0.95 },
  ])('of $flood causes no suspicion, and members still get responses', async (kind) => {
    const { flood, leastFlood, answered } = kind;
    const seen = await measureUntil(
      flood,
      (health) =>
        health.flooded > leastFlood &&
        health.answeredShare >= answered &&
        health.roundTripP50Ms < 200 &&
        health.loopDelayP99Ms < 250,
    );
    const best = seen.at(-1);
    expect(seen.flatMap(({ accused }) => accused)).toEqual([]);
    expect(best?.flooded).toBeGreaterThan(leastFlood);
    expect(best?.answeredShare).toBeGreaterThanOrEqual(answered);
    expect(best?.roundTripP50Ms).toBeLessThan(200);
    expect(best?.loopDelayP99Ms).toBeLessThan(250);
    // Thousands of packets per second must produce a few log lines, not one line each.
    expect(Math.max(...seen.map(({ problems }) => problems.length))).toBeLessThan(20);
  });
});
