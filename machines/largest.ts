/**
 * Returns the largest number, or `floor` if none is larger. Use it for lists of any length:
 * spreading about 120,000 values into `Math.max` overflows the stack.
 */
export function largest(numbers: readonly number[], floor = 0): number {
  return numbers.reduce((most, number) => Math.max(most, number), floor);
}
