import type { z } from 'zod';
import { jsonOrNull } from './json-or-null.ts';

/**
 * Returns the fields of a stored object that its schema does not know. A newer e2d wrote them, and
 * they must be kept when this version rewrites the object.
 */
export function unknownStoredFields(stored: string, { shape }: z.ZodObject): object {
  const fields = Object.entries(jsonOrNull(stored) ?? {}).filter(([name]) => !(name in shape));
  return Object.fromEntries(fields);
}
