import type { Member, MemberId } from '../../../machines/facts.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { memberName, quorumOf } from '../../../machines/quorum.ts';
import { shellWords } from '../../../machines/shell-quote.ts';
import {
  e2dCommand,
  endOfHistory,
  pointArgument,
  type SuggestedPoint,
} from '../../../machines/suggested-command.ts';

/** What an operator runs if one side has the correct data. A step that starts with `#` is manual. */
export interface Choice {
  /** A sentence that ends before "run:". */
  readonly condition: string;
  readonly steps: readonly string[];
}

export interface Situation {
  readonly voters: readonly Member[];
  readonly leaderId: MemberId | null;
  /** The members that were compared, in groups with the same data. */
  readonly sides: readonly (readonly Member[])[];
  /** The members whose database is malformed. */
  readonly malformed: readonly Member[];
  readonly isManaged: boolean;
  readonly hasAlarm: boolean;
}

export interface OpenDispute {
  /** The snapshots that start the later history, and that end the earlier one. */
  readonly sinceId: string;
  readonly beforeId: string;
  /** The sides that have the values of the earlier history. */
  readonly earlierSides: Situation['sides'];
  /** The keys that would give etcd those values. Null if they are unknown, or too many. */
  readonly keysToWrite: readonly string[] | null;
}

/** S38: the steps after which every member has the data of `kept`. */
export function stepsToKeep(kept: readonly Member[], situation: Situation): readonly string[] {
  const { voters, leaderId, sides, malformed, isManaged, hasAlarm } = situation;
  // The largest side goes first, because the alarm lets only a majority copy a leader that differs.
  const others = sides.filter((side) => side !== kept).sort((a, b) => b.length - a.length);
  const replaced = [...others.flat(), ...malformed];
  const [source] = kept;
  if (source === undefined || replaced.length === 0) return [];
  const mustLead = !kept.some(({ id }) => id === leaderId);
  if (isManaged) {
    const isMinority = kept.length < quorumOf(voters.length);
    const despite = isMinority ? ['--despite-majority'] : [];
    return [
      // New members copy the leader, which may change before the operator has chosen.
      ...(mustLead || isMinority ? [e2dCommand('switchover', '--to', memberName(source))] : []),
      ...replaced.map((one) =>
        e2dCommand('node', 'replace', memberName(one), '--wait', ...despite),
      ),
    ];
  }
  const leader = voters.find(({ id }) => id === leaderId) ?? source;
  return [
    ...(mustLead ? [etcdctl(leader, 'move-leader', source.id)] : []),
    ...replaced.flatMap((one) => {
      const name = memberName(one);
      return [
        etcdctl(source, 'member', 'remove', one.id),
        `# Stop the etcd of ${name}, and move its data directory aside.`,
        etcdctl(source, 'member', 'add', name, '--peer-urls', one.peerUrls.join()),
        `# Start the etcd of ${name} with the settings that this prints. Wait until it is healthy:`,
        etcdctl(one, 'endpoint', 'health'),
      ];
    }),
    ...(hasAlarm ? [etcdctl(source, 'alarm', 'disarm')] : []),
  ];
}

function etcdctl({ clientUrls }: Member, ...args: readonly string[]): string {
  return shellWords(['etcdctl', '--endpoints', clientUrls[0] ?? '', ...args]);
}

/** S28, S38: one choice for each side, because only an operator knows which data is correct. */
export function choicesFor(situation: Situation, dispute: OpenDispute | null): readonly Choice[] {
  const accept = dispute ? [e2dCommand('snapshot', 'verify', '--accept', dispute.sinceId)] : [];
  const ofMembers = situation.sides.map((side) => ({
    condition: `If the data of ${joinWithAnd(side.map(memberName))} is correct`,
    steps: [...stepsToKeep(side, situation), ...accept],
  }));
  if (dispute === null || dispute.earlierSides.length > 0) return ofMembers;
  const point = endOfHistory(dispute.beforeId);
  const restore = restoreStep(point, situation);
  const { keysToWrite } = dispute;
  const [only, ...others] = situation.sides;
  const condition = 'If the earlier backup is correct';
  const rollBack = {
    condition: `${condition}, and all later writes may be lost`,
    steps: [restore],
  };
  if (only === undefined || others.length > 0 || keysToWrite === null)
    return [...ofMembers, rollBack];
  const at = ['--at', pointArgument(point), '--overwrite'];
  const write = e2dCommand('snapshot', 'restore-keys', ...at, ...keysToWrite);
  const steps = [
    ...stepsToKeep(only, situation),
    '# This deletes no key. Leave out any that clients have deleted or changed on purpose.',
    write,
    ...accept,
  ];
  return [...ofMembers, { condition, steps }, rollBack];
}

function restoreStep(point: SuggestedPoint, { isManaged }: Situation): string {
  const command = e2dCommand('restore', point);
  return isManaged ? command : `${command} --unmanaged  # as root on a member's machine`;
}

export function renderChoices(choices: readonly Choice[]): readonly string[] {
  return choices.flatMap(({ condition, steps }) => [
    '',
    `${condition}, run:`,
    ...steps.map((step) => `  ${step}`),
  ]);
}
