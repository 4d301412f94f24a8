import { expect, test } from 'vitest';
import { ResourceStack } from '../../../src/runtime/owned.ts';

test('releases resources in reverse order, and each only once', async () => {
  const ended: string[] = [];
  const owned = new ResourceStack();
  const end = (name: string) => void ended.push(name);
  expect(owned.add('journal', end)).toBe('journal');
  expect(owned.add(null, () => end('nothing'))).toBeNull();
  owned.add('door', async (name) => end(name));
  await owned.release();
  await owned.release();
  expect(ended).toEqual(['door', 'journal']);
});

test('a failing release is reported and does not block the others', async () => {
  const ended: string[] = [];
  const owned = new ResourceStack();
  owned.add('first', (name) => void ended.push(name));
  owned.add('second', () => Promise.reject(new Error('stuck')));
  owned.add('third', (name) => void ended.push(name));
  await expect(owned.release()).rejects.toThrow('stuck');
  expect(ended).toEqual(['third', 'first']);
});
