/** An input field that an earlier release did not have, or set where it is now absent. */
export interface ChangedField {
  /** The source of the effect. */
  readonly src: string;
  readonly path: string;
  readonly isDropped?: true;
  /** Limits the allowance to some of the replayed inputs. */
  readonly when?: (input: unknown) => boolean;
}

/** A timer that an earlier release set differently. */
export type ChangedTimer =
  /** The timer now has this delay in some cases. */
  | { readonly id: string; readonly delayMs: number }
  /** The timer is new. It may also be set where the earlier release set `insteadOf`. */
  | { readonly id: string; readonly insteadOf: string | null };

/** The differences from a log that replay accepts without reporting them. */
export interface Allowances {
  readonly fields: readonly ChangedField[];
  readonly timers: readonly ChangedTimer[];
}

/** Each entry applies to logs from before its `decisionRevision`. Keep them narrow. */
const changes: readonly (Allowances & { readonly revision: number })[] = [
  {
    revision: 1,
    fields: [
      { src: 'takeSnapshot', path: 'input.startsLog' },
      { src: 'surveyHost', path: 'input.isRejected' },
      { src: 'takeTurn', path: 'input.settings' },
      { src: 'fetchEtcd', path: 'input.flags' },
      {
        src: 'launchEtcd',
        path: 'input.launch.isVersionChange',
        when: (input) => Object(input).launch?.settings?.version !== undefined,
      },
    ],
    timers: [
      // With continuous backup, another node takes over from the leader after one second (S6).
      { id: 'standInPause', delayMs: 1_000 },
      // A defragmentation that failed for a temporary reason is retried after five minutes.
      { id: 'defragmentationPause', delayMs: 300_000 },
      // This timer belongs to the intended change `replacement-snapshot`.
      { id: 'replacementPause', insteadOf: 'snapshotPause' },
    ],
  },
  {
    revision: 3,
    fields: [],
    // The backup continues while the node decides, restores or stops (S30).
    timers: [{ id: 'nextBackup', insteadOf: null }],
  },
  {
    revision: 4,
    // A restored member no longer skips etcd's initial check at each planned restart.
    fields: [
      {
        src: 'launchEtcd',
        path: 'input.launch.isRestored',
        isDropped: true,
        when: (input) => Object(input).reason?.rule === 'S14',
      },
    ],
    timers: [],
  },
  {
    revision: 5,
    // After a failed initial check, etcd starts without it even if the operator turned it on (S38).
    fields: [{ src: 'launchEtcd', path: 'input.launch.isDisputed' }],
    timers: [],
  },
  {
    revision: 6,
    fields: [],
    // A defragmentation that another node was doing, or had just done, is followed by a shorter pause.
    timers: [20_000, 600_000].map((delayMs) => ({ id: 'defragmentationPause', delayMs })),
  },
];

export function allowancesFor(decisionRevision: number): Allowances {
  const later = changes.filter(({ revision }) => revision > decisionRevision);
  return {
    fields: later.flatMap(({ fields }) => fields),
    timers: later.flatMap(({ timers }) => timers),
  };
}
