export const pageHeaderBytes = 16;
export const elementBytes = 16;
export const branchFlag = 0x01;
export const leafFlag = 0x02;
/** Marks an entry of a leaf whose value is a bucket. */
export const bucketFlag = 0x01;
/** A leaf holds up to four large values, and etcd advises against requests above 10 MiB. */
export const maxPageBytes = 512 * 2 ** 20;
/** No bbolt tree is this deep unless it is damaged. */
export const maxDepth = 64;
/** etcd stores a revision as `<8 bytes>_<8 bytes>`. A deletion has one more letter. */
export const revisionBytes = 17;
