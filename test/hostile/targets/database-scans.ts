import { InvalidDatabase } from '../../../src/adapters/etcd/data-dir/bolt-tree.ts';
import { databaseScanIn } from '../../../src/cluster/backup/digests/scan-database.ts';
import {
  branch,
  database,
  deletion,
  leaf,
  pageBytes,
  put,
  record,
  revisionKey,
  root,
} from '../../unit/cluster/backup/digests/bolt-pages.ts';
import type { Target } from '../fuzz.ts';

const secret = 'the-secret-value';
const records = [put(2, 'a', secret, '-7'), deletion(3, 'a')].map(record);
const large = leaf([record(put(4, 'b', secret.repeat(300)))]);
const corpus = [
  database({ 3: root(records, [['scheduledCompactRev', revisionKey(2)]]) }),
  database({ 2: leaf(records), 3: root(4), 4: branch([2, 5]), 5: large }),
];

export const databaseScans: Target = {
  name: 'database scans',
  corpus,
  secrets: [secret],
  async feed(input, random) {
    const isOriginal = corpus.some((one) => one.equals(input));
    const bytes = Buffer.from(isOriginal || random.chance(0.3) ? input : random.pick(corpus));
    // Most of a page is unused, so other mutations rarely reach its structure.
    for (let count = isOriginal ? 0 : random.integer(1, 4); count > 0; count -= 1) {
      bytes[random.integer(2, 5) * pageBytes + random.integer(0, 300)] = random.integer(0, 255);
    }
    const scan = databaseScanIn()({ from: 0, signal: new AbortController().signal });
    try {
      await scan.add(bytes);
      const digests = await scan.finish();
      if (digests.at(digests.revision) === null) throw new Error('the last digest is missing');
    } finally {
      await scan.discard();
    }
  },
  expected: (error) => error instanceof InvalidDatabase,
};
