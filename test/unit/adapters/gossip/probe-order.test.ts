import { describe, expect, test } from 'vitest';
import { ProbeOrder } from '../../../../src/adapters/gossip/failure-detector.ts';
import { SeededRandom } from '../../../../src/tools/simulation/seeded-random.ts';

const anyNode = () => true;
const noop = () => {};

describe('the probe order', () => {
  test('every round includes each node once, in varying order', () => {
    const order = new ProbeOrder(new SeededRandom(1));
    for (const name of ['a', 'b', 'c', 'd']) order.add(name);
    const rounds = new Set<string>();
    for (let round = 0; round < 20; round += 1) {
      const names = [1, 2, 3, 4].map(() => order.take(anyNode, noop));
      expect([...names].sort()).toEqual(['a', 'b', 'c', 'd']);
      rounds.add(names.join(''));
    }
    expect(rounds.size).toBeGreaterThan(5);
  });

  test('skips unwanted nodes, and returns nothing if none is left', () => {
    const order = new ProbeOrder(new SeededRandom(1));
    expect(order.take(anyNode, noop)).toBeUndefined();
    order.add('a');
    order.add('b');
    const onlyB = (name: string) => name === 'b';
    expect([1, 2, 3].map(() => order.take(onlyB, noop))).toEqual(['b', 'b', 'b']);
    expect(order.take(() => false, noop)).toBeUndefined();
  });

  test('an addition and a removal in mid-round neither repeat nor skip a node', () => {
    const random = new SeededRandom(9);
    for (let attempt = 0; attempt < 50; attempt += 1) {
      const order = new ProbeOrder(random);
      for (const name of ['a', 'b', 'c', 'd']) order.add(name);
      const taken = [order.take(anyNode, noop), order.take(anyNode, noop)];
      order.add('new');
      const removed = ['a', 'b', 'c', 'd'].find((name) => !taken.includes(name));
      order.remove(removed ?? '');
      order.remove('unknown');
      let wrapped = false;
      const onWrap = () => {
        wrapped = true;
      };
      for (;;) {
        const name = order.take(anyNode, onWrap);
        if (wrapped) break;
        taken.push(name);
      }
      const old = taken.filter((name) => name !== 'new');
      expect(new Set(taken).size).toBe(taken.length);
      expect(old).toHaveLength(3);
      expect(taken).not.toContain(removed);
    }
  });

  test('a node that is removed as a round ends is not probed again', () => {
    const order = new ProbeOrder(new SeededRandom(1));
    order.add('a');
    order.add('b');
    order.take(anyNode, noop);
    order.take(anyNode, noop);
    expect(order.take(anyNode, () => order.remove('a'))).toBe('b');
  });
});
