import { resolve } from 'node:path';
import { shellQuote } from '../../../../machines/shell-quote.ts';
import type { MemberRequest } from '../../../cluster/unmanaged-restore/find-member.ts';
import { resolveOwner } from '../../../cluster/unmanaged-restore/owner.ts';
import { hasReached, type RestoreRecord } from '../../../cluster/unmanaged-restore/record.ts';
import type { Invocation } from '../../command.ts';
import { commandLineWith } from '../../output/command-line.ts';
import { isOn, usageError } from '../../own-flags.ts';
import type { Session } from '../../session.ts';
import { pinnedTo } from '../restore-point.ts';

/** Returns a flag from the command line. A node's config file says nothing about this member. */
export function givenFlag(name: string, { flags }: Invocation): string | null {
  return flags.given.findLast(({ option }) => option === name)?.text ?? null;
}

/** Reads the flags that describe this machine's member, and refuses those that conflict. */
export async function memberRequestOf(
  invocation: Invocation,
  { environment, signal }: Session,
): Promise<MemberRequest> {
  const flag = (name: string) => givenFlag(name, invocation);
  const pathOf = (text: string | null) => text && resolve(environment.cwd, text);
  const [ownerText, unit] = [flag('owner'), flag('unit')];
  const owner = ownerText === null ? null : await resolveOwner(ownerText, signal);
  const [problem] = [
    flag('endpoint') !== null && '--unmanaged works only on this machine, without --endpoint.',
    unit !== null && flag('manifest') !== null && 'Pass --unit or --manifest, not both.',
    ownerText !== null && owner === null && `--owner ${ownerText} does not exist on this machine.`,
    flag('initial-cluster-token') !== null &&
      (flag('final-revision') === null || flag('initial-cluster') === null) &&
      '--initial-cluster-token requires --final-revision and --initial-cluster. Run the command ' +
        'that the first member printed.',
  ].filter((text) => text !== false);
  if (problem !== undefined) throw usageError(problem, invocation);
  return {
    name: flag('name'),
    dataDir: pathOf(flag('data-dir')),
    walDir: pathOf(flag('wal-dir')),
    manifest: pathOf(flag('manifest')),
    unit: unit && (unit.endsWith('.service') ? unit : `${unit}.service`),
    owner,
  };
}

/** Pins a command to the values of these flags, and to a restore point unless that is null. */
export function pinned(
  invocation: Invocation,
  point: string | null,
  values: Readonly<Record<string, string>>,
): Invocation {
  const { flags, ...rest } = point === null ? invocation : pinnedTo(point, invocation);
  const given = [
    ...flags.given.filter(({ option }) => !(option in values)),
    ...Object.entries(values).map(([option, text]) => ({ option, origin: `--${option}`, text })),
  ];
  return { ...rest, flags: { ...flags, given } };
}

const memberFlags = ['name', 'data-dir', 'wal-dir', 'owner', 'unit', 'manifest'];

export function commandForOthers(invocation: Invocation): string {
  return commandLineWith('', invocation, [...memberFlags, 'dry-run', 'again', 'wait']).trimEnd();
}

/** Returns the given flags that describe the member, quoted for a shell. */
export function memberFlagsOf({ flags }: Invocation): readonly string[] {
  const given = flags.given.filter(({ option }) => memberFlags.includes(option));
  return given.map(({ option, text }) => `--${option} ${shellQuote(text)}`);
}

export function callOffCommand(invocation: Invocation): string {
  return ['e2d restore', ...memberFlagsOf(invocation), '--unmanaged --call-off'].join(' ');
}

const selectingFlags = [
  'lineage',
  'snapshot-backup-url',
  'initial-cluster',
  'initial-cluster-token',
  'final-revision',
  'again',
];

function selectionOf(invocation: Invocation): readonly (readonly [string, string])[] {
  const point = [
    invocation.argument,
    ...['to-time', 'to-revision'].map((name) => givenFlag(name, invocation)),
  ];
  return [
    ...(point.some(Boolean) ? [['point', point.join()] as const] : []),
    ...selectingFlags.flatMap((name) => {
      const text = givenFlag(name, invocation);
      return text === null ? [] : [[name, text] as const];
    }),
  ];
}

export function namesPoint(invocation: Invocation): boolean {
  return selectionOf(invocation).some(([name]) => name === 'point');
}

/** Lists how these commands select their restore. */
export function selectorsOf(invocations: readonly Invocation[]): RestoreRecord['selectors'] {
  const selectors: Record<string, readonly string[]> = {};
  for (const [name, text] of invocations.flatMap(selectionOf))
    selectors[name] = [...new Set(selectors[name]).add(text)];
  return selectors;
}

/** Returns the lineage of a restore's point, which the pinned command adds last. */
export function lineageOf({ selectors }: RestoreRecord): string {
  return selectors['lineage']?.at(-1) ?? '';
}

/** Tells whether a command is the one that a restore has printed for the other members. */
export function isPrintedBy(record: RestoreRecord, invocation: Invocation): boolean {
  const hasToken = givenFlag('initial-cluster-token', invocation) !== null;
  return hasToken && namesPoint(invocation) && asksFor({ ...record, kind: 'restore' }, invocation);
}

/** Tells whether a command asks for the recorded restore, as it was typed or as it was printed. */
export function asksFor(record: RestoreRecord, invocation: Invocation): boolean {
  if (record.kind !== 'restore') return false;
  if (isOn('again', invocation) && hasReached(record, 'finished')) return false;
  return selectionOf(invocation).every(([name, text]) => record.selectors[name]?.includes(text));
}
