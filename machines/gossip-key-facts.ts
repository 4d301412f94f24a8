/** The state of the gossip key file. Keys appear only as ids, which reveal nothing secret. */
export interface GossipKeyReading {
  /** The keys in the file, the sending key first. Empty while the file is unusable. */
  readonly inFile: readonly string[];
  /** The keys that gossip currently uses, the sending key first. */
  readonly inUse: readonly string[];
  /** Messages about content that is accepted but should be checked. */
  readonly warnings: readonly string[];
  /** Why the current content of the file is not in use. Null if it is. */
  readonly problem: string | null;
}
