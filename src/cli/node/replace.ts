import type { Invocation } from '../command.ts';
import { runDeparture } from './leave.ts';

/** Like `e2d node leave`, but the node may rejoin immediately, without its old data. */
export function run(invocation: Invocation): Promise<number> {
  return runDeparture(invocation, { mayReturn: true });
}
