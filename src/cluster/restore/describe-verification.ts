/** S35: says how much of the data that ends at `revision` was compared with etcd's digest. */
export function describeVerification(
  verifiedRevision: number | null,
  revision: number | null,
): string {
  if (verifiedRevision === null) return 'unverified: not compared with a digest from etcd';
  const verified = `verified up to revision ${verifiedRevision}`;
  return verifiedRevision >= (revision ?? 0)
    ? verified
    : `${verified}; the later changes, up to revision ${revision}, are unverified`;
}
