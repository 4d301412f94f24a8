/** The life of one etcd process. Its disk cannot be reverted meanwhile, so it has one history. */
export interface EtcdRun {
  readonly id: string;
  /** The IDs of the runs that had quorum together with this one, and so share its history. */
  readonly witnessed: ReadonlySet<string>;
}

/** S35: tells whether a revert is ruled out between the run that wrote a proof and this one. */
export function continuesRun(run: EtcdRun | null, writerId: string | undefined): boolean {
  if (run === null || writerId === undefined) return false;
  return run.id === writerId || run.witnessed.has(writerId);
}
