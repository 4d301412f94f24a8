import { rootUser } from '../../adapters/etcd/users/ensure-users.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, refuseBadFlags } from '../own-flags.ts';
import { badUserError, issueAndPrint } from './issue-user.ts';

/** Does not check that the user exists, because etcd may be down or the user may be added later. */
export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  const user = invocation.argument ?? '';
  if (user === rootUser) {
    throw badUserError(
      user,
      'Run "e2d etcd root-issue" to get a root certificate that is valid for two hours.',
    );
  }
  return issueAndPrint(user, Number(commandFlag('ttl', invocation)), invocation);
}
