/** Returns `1 member` or `3 members`. */
export function countOf(count: number, thing: string): string {
  return `${count} ${thing}${count === 1 ? '' : 's'}`;
}

/** Returns `its only member` or `all 3 members`. */
export function allOfIts(count: number, thing: string): string {
  return count === 1 ? `its only ${thing}` : `all ${countOf(count, thing)}`;
}
