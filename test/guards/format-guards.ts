import type { Guard } from './guard.ts';

const sealed = 'src/cluster/backup/formats/sealed-chunks.ts';
const readers = 'machines/backup/format-readers.ts';
const downgrade = 'machines/backup/downgrade-snapshots.ts';
const inFile = (file: string) => (test: string) => ({ file, test });
const inSealed = inFile('test/unit/cluster/backup/formats/sealed-chunks.test.ts');
const inStore = inFile('test/unit/cluster/backup/snapshots/store-snapshot.test.ts');
const inReaders = inFile('test/unit/machines/backup/format-readers.test.ts');
const inRetention = inFile('test/unit/machines/backup/retention.test.ts');
const chunksTest = inSealed('chunks cannot be reordered');

/** The format of snapshots that are compressed and encrypted. */
export const formatGuards: readonly Guard[] = [
  {
    id: 'S34-chunk-order',
    rule: 'S34',
    guard: "a chunk's nonce has its index",
    prevents: 'Reordered or dropped chunks count as authentic.',
    file: sealed,
    find: 'nonce.writeUInt32BE(index, 7);',
    without: 'nonce.writeUInt32BE(0 * index, 7);',
    caughtBy: chunksTest,
  },
  {
    id: 'S34-chunk-end',
    rule: 'S34',
    guard: "a chunk's nonce says whether it is the last",
    prevents: 'A truncated snapshot counts as authentic.',
    file: sealed,
    find: 'nonce.writeUInt8(lastFlag, 11);',
    without: 'nonce.writeUInt8(0 * lastFlag, 11);',
    caughtBy: chunksTest,
  },
  {
    id: 'S34-chunk-tag',
    rule: 'S34',
    guard: "each chunk's authentication code is checked",
    prevents: 'A changed snapshot counts as authentic.',
    file: sealed,
    find: 'cipher.final();',
    without: '',
    caughtBy: inSealed('a change or a cut at any byte'),
  },
  {
    id: 'S4-format-switch',
    rule: 'S4',
    guard: 'version 2 is written only if all nodes can read it',
    prevents: 'An older node cannot restore the chosen snapshot.',
    file: 'src/cluster/backup/snapshots/store-snapshot.ts',
    find: 'config.compression && (await isReadable())',
    without: 'config.compression || (await isReadable())',
    caughtBy: inStore('the old format is written until'),
  },
  {
    id: 'S4-format-live-nodes',
    rule: 'S4',
    guard: 'every live node must read version 2',
    prevents: 'An older node cannot restore the chosen snapshot.',
    file: readers,
    find: 'nodes.filter(isAlive).every(canRead) &&',
    without: '',
    caughtBy: inReaders('an old one is joining'),
  },
  {
    id: 'S4-format-dead-nodes',
    rule: 'S4',
    guard: "a member's node must read version 2 even while it is down",
    prevents: 'An older node returns, and cannot restore the chosen snapshot.',
    file: readers,
    find: ' && known.every(canRead)',
    without: '',
    caughtBy: inReaders('is old and down'),
  },
  {
    id: 'S1-format-unknown-nodes',
    rule: 'S1',
    guard: 'a member without a known node cannot read version 2',
    prevents: 'An unknown node counts as upgraded.',
    file: readers,
    find: 'known.length > 0 && ',
    without: '',
    caughtBy: inReaders('is unknown'),
  },
  {
    id: 'S1-format-restored-lineage',
    rule: 'S1',
    guard: '0.5.0 cannot attribute the snapshots of a restored lineage',
    prevents: '0.5.0 silently restores the parent lineage.',
    file: 'src/cluster/backup/snapshots/save-snapshot.ts',
    find: 'restoredLineage: lineage',
    without: 'lineage',
    caughtBy: inStore('learns a restored lineage only'),
  },
  {
    id: 'S1-format-pruned-successor',
    rule: 'S1',
    guard: 'the first snapshot of version 2 stays while its lineage has one of version 1',
    prevents: '0.5.0 silently ends a lineage at its last readable snapshot.',
    file: downgrade,
    find: 'return [next];',
    without: 'return [];',
    caughtBy: inRetention('0.5.0 needs'),
  },
  {
    id: 'S1-format-pruned-predecessor',
    rule: 'S1',
    guard: 'the last snapshot of version 1 stays until two of version 2 follow it',
    prevents: '0.5.0 silently restores the parent lineage.',
    file: downgrade,
    find: '? [lastReadable] :',
    without: '? [] :',
    caughtBy: inRetention('0.5.0 needs'),
  },
];
