import { expect, test } from 'vitest';
import { ResourceStack } from '../../../../src/node/driver/resource-stack.ts';

test('releases resources in reverse order, and each only once', async () => {
  const released: string[] = [];
  const owned = new ResourceStack();
  const release = (name: string) => void released.push(name);
  expect(owned.add('journal', release)).toBe('journal');
  expect(owned.add(null, () => release('nothing'))).toBeNull();
  owned.add('door', async (name) => release(name));
  await owned.release();
  await owned.release();
  expect(released).toEqual(['door', 'journal']);
});

test('a failing release is reported and does not block the others', async () => {
  const released: string[] = [];
  const owned = new ResourceStack();
  owned.add('first', (name) => void released.push(name));
  owned.add('second', () => Promise.reject(new Error('stuck')));
  owned.add('third', (name) => void released.push(name));
  await expect(owned.release()).rejects.toThrow('stuck');
  expect(released).toEqual(['third', 'first']);
});
