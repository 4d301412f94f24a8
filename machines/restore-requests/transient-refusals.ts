export const notVoterMessage = 'this node is not yet a voter in a cluster with quorum';

export const allMustRunMessage = 'a rollback needs all of them';

/** Recognizes the refusals of `mayBeTooEarly` by their text, which is all that older nodes send. */
export function isTransientAfterStart(refusal: string): boolean {
  return refusal === notVoterMessage || refusal.endsWith(allMustRunMessage);
}
