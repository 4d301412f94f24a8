import { shellQuote } from '../../../machines/shell-quote.ts';
import {
  cancelsDeletion,
  isWritten,
  type PlannedKey,
} from '../../cluster/restore-keys/key-plan.ts';
import { mayBelongToKubernetes } from '../../cluster/restore-keys/key-verdict.ts';
import { printableKey, type Selector } from '../../cluster/restore-keys/selector.ts';
import { commonPrefix } from '../../cluster/restore-keys/undo/classify-writes.ts';
import type { Invocation } from '../command.ts';
import { commandLineWith } from '../output/command-line.ts';
import { revertFlags } from './revert-flags.ts';

const maxPrefixes = 5;
const droppedFlags = [
  'key',
  'prefix',
  'keys-from',
  'namespace',
  'json',
  ...Object.keys(revertFlags),
];

/**
 * Gives the command that takes back an undo, because the list may fold its writes away as routine.
 * There is none if the undo only created Kubernetes objects or cancelled a deletion, because no
 * undo deletes an object (S39).
 */
export function describeWayBack(
  planned: readonly PlannedKey[],
  { root, isNamed }: Selector,
  invocation: Invocation,
): string {
  const written = planned.filter((one) => isWritten(one) && one.writtenAt !== undefined);
  const isNewObject = ({ key, stored, verdict }: PlannedKey) =>
    verdict.action === 'create' && mayBelongToKubernetes(key, stored, root);
  if (written.every(isNewObject) || written.some(cancelsDeletion)) return '';
  const oneWay = written.find(({ isOneWay }) => isOneWay);
  if (oneWay !== undefined)
    return `e2d cannot take back this undo for ${printableKey(oneWay.key)}. Use kubectl for that.\n`;
  const revisions = [...new Set(written.map(({ writtenAt }) => Number(writtenAt)))];
  revisions.sort((a, b) => a - b);
  const [first, last] = [revisions[0], revisions.at(-1)];
  if (first === undefined || last === undefined) return '';
  let prefixes = new Set(written.map(({ key }) => commonPrefix([key]) || key));
  if (prefixes.size > maxPrefixes)
    prefixes = new Set([...prefixes].map((prefix) => prefix.slice(0, 1)));
  const flags = [...prefixes].map((prefix) => `--prefix ${shellQuote(printableKey(prefix))}`);
  // S39: only a key that is named is taken from its lease again.
  const leased = written.filter(({ key, leaseId }) => leaseId !== undefined && isNamed(key));
  if (leased.length <= maxPrefixes)
    flags.push(...leased.map(({ key }) => `--key ${shellQuote(printableKey(key))}`));
  if (written.some(({ verdict }) => verdict.action === 'create')) flags.push('--delete-created');
  const args = [`${first - 1}..${last}`];
  const command = commandLineWith(flags.join(' '), { ...invocation, args }, droppedFlags);
  const caution =
    revisions.length > last - first
      ? ''
      : 'Other clients also wrote in that period, so check each key in the preview.\n';
  return `To take back this undo: ${command}\n${caution}`;
}
