import { rootUser } from '../../adapters/etcd/users/ensure-users.ts';
import type { Invocation } from '../command.ts';
import { refuseBadFlags } from '../own-flags.ts';
import { issueAndPrint } from './issue-user.ts';

const twoHoursMs = 2 * 3_600_000;

export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  return issueAndPrint(rootUser, twoHoursMs, invocation);
}
