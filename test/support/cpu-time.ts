/**
 * Returns a function that gives this process's CPU time since the call, in milliseconds. Use it to
 * test the cost of a computation on a busy machine.
 */
export function cpuTimer(): () => number {
  const before = process.cpuUsage();
  return () => {
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1_000;
  };
}
