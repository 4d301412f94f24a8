/** The first snapshot is stored before this time. */
export const firstFaultMs = 10_000;
/** All faults end by this time. */
export const healAtMs = 150_000;
/**
 * Clients stop writing at this time, so that the backup can be complete at the end. That may take
 * the expiry of a lease, two slow snapshots and the interval between them.
 */
export const lastWriteMs = 215_000;
export const endMs = 240_000;
/** A run continues at most this long, while damage waits to be named or repaired. */
export const repairEndMs = 600_000;
