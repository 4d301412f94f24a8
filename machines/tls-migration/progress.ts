import type { Platform } from '../advice/platform.ts';
import { sayOn } from '../advice/render.ts';
import { option, setOptions, type Wording, words } from '../advice/wording.ts';
import type { Member } from '../facts.ts';
import { isSecure } from '../schemes.ts';

/**
 * A member's progress from plain HTTP to TLS, as the member list shows it:
 * - `plain`: it is reachable only over HTTP, and it is unknown whether it can connect over TLS
 * - `prepared`: it can connect over TLS and is listed with both schemes, but listens over HTTP
 * - `switched`: the same, but it listens for members over TLS
 * - `done`: it is reachable only over TLS
 */
export type TlsProgress = 'plain' | 'prepared' | 'switched' | 'done';

export interface MemberProgress {
  /** The member's name, or its id if it has no name yet. */
  readonly name: string;
  /** The progress that the member has reported. */
  readonly standing: TlsProgress;
}

/**
 * Derives a member's progress from its URLs. Its client URLs also show how it listens for members,
 * because both kinds of URL are set by the same start of etcd.
 */
export function progressOf({ id, name, peerUrls, clientUrls }: Member): MemberProgress {
  return { name: name || id, standing: progress() };

  function progress(): TlsProgress {
    if (!peerUrls.some(isSecure)) return 'plain';
    if (peerUrls.every(isSecure)) return 'done';
    return clientUrls.some(isSecure) ? 'switched' : 'prepared';
  }
}

const steps: readonly TlsProgress[] = ['plain', 'prepared', 'switched', 'done'];

const progressLabels: Readonly<Record<TlsProgress, string>> = {
  plain: 'plain',
  prepared: 'prepared',
  switched: 'switched to peer TLS',
  done: 'done',
};

/** Describes the progress of the TLS migration and its next step. Null if none is in progress. */
export function tlsProgressMessage(
  members: readonly MemberProgress[],
  platform?: Platform,
): string | null {
  const found = steps.flatMap((step) => {
    const names = members.filter(({ standing }) => standing === step).map(({ name }) => name);
    return names.length === 0 ? [] : [{ step, names }];
  });
  const [earliest] = found;
  if (earliest === undefined || (found.length === 1 && isFirstOrLast(earliest.step))) return null;
  const listed = found.map(({ step, names }) => `${names.join(', ')} ${progressLabels[step]}`);
  return sayOn(platform)`TLS migration: ${listed.join('; ')}. ${nextStep(earliest)}`;
}

/** Before and after the migration, every member uses a single scheme. */
function isFirstOrLast(step: TlsProgress): boolean {
  return step === 'plain' || step === 'done';
}

/**
 * Returns the next step for the members that are furthest behind, because the others wait for them.
 */
function nextStep({ step, names }: { step: TlsProgress; names: readonly string[] }): Wording {
  const inTurn = { nodes: names.join(', '), oneAtATime: true };
  switch (step) {
    case 'plain':
      return words`Next: ${setOptions(option('tls-migration', 'prepare'), inTurn)}. After its restart, a node stays plain until it gets the membership lock`;
    case 'prepared':
      return words`Next: ${setOptions(option('tls-migration', 'switch'), inTurn)}`;
    default:
      return words`Clients can still use plain HTTP. Switch all clients to https, then ${setOptions(option('tls-migration'), { ...inTurn, without: true })}`;
  }
}
