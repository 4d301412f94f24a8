import { z } from 'zod';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import type { EtcdEndpoint } from '../client/endpoint.ts';
import { discardedPrefix } from './keys.ts';

const endSchema = z.object({
  /** The lineage that the rollback started. Restored data can have the keys of an earlier one. */
  lineage: z.string(),
  node: z.string(),
  /** Null if the node cannot read its old data. */
  loggedRevision: z.int().nullable(),
});

/** The highest revision in the data that a node moved aside for a rollback. */
type DiscardedEnd = Readonly<z.infer<typeof endSchema>>;

/** Only receipts need these keys, so nothing waits long for them. */
const bounds = { timeoutMs: 2_000 };

/** Shares these revisions among the nodes, through the restored cluster. */
export function discardedEnds(etcd: () => Pick<EtcdEndpoint, 'transact'>) {
  return {
    async write(end: DiscardedEnd): Promise<void> {
      const [key, value] = [`${discardedPrefix}${end.node}`, JSON.stringify(end)];
      await etcd().transact({ conditions: [], success: [{ kind: 'put', key, value }] }, bounds);
    },
    async read(lineage: string): Promise<readonly DiscardedEnd[]> {
      const success = [{ kind: 'get', key: discardedPrefix, prefix: true }] as const;
      const { found } = await etcd().transact({ conditions: [], success }, bounds);
      return (found[0] ?? [])
        .flatMap(({ value }) => endSchema.safeParse(jsonOrNull(value)).data ?? [])
        .filter((end) => end.lineage === lineage);
    },
  };
}
