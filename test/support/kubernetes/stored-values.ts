import { readFileSync } from 'node:fs';
import { z } from 'zod';

const path = new URL('../../fixtures/kubernetes/stored-values.json', import.meta.url);

/** Values that Kubernetes encoded, in base64, with its own JSON for each. */
export const storedValues = z
  .array(z.object({ key: z.string(), value: z.string(), object: z.unknown() }))
  .parse(JSON.parse(readFileSync(path, 'utf8')));

export function storedValue(key: string): Buffer {
  const found = storedValues.find((one) => one.key === key);
  if (found === undefined) throw new Error(`There is no fixture for ${key}.`);
  return Buffer.from(found.value, 'base64');
}
