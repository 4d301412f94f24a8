import type { Invocation } from '../command.ts';
import { requestDeparture } from './leave.ts';

/** Like `e2d node leave`, but the node may rejoin immediately, without its old data. */
export function run(invocation: Invocation): Promise<number> {
  return requestDeparture(invocation, { mayReturn: true });
}
