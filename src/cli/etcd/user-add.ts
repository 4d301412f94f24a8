import { volatilePrefix } from '../../adapters/etcd/e2d-keys/keys.ts';
import { addUser } from '../../adapters/etcd/users/add-user.ts';
import { prefixesOverlap } from '../../adapters/etcd/users/key-range.ts';
import { defaultCommonNames } from '../../adapters/x509/profiles.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { Invocation } from '../command.ts';
import { refuseBadFlags } from '../own-flags.ts';
import { inSession } from '../session.ts';
import { badUserError } from './issue-user.ts';
import { withUsersOf } from './user-admin-session.ts';

/**
 * Reserved user names. `backup` is reserved as in e2d's predecessor, `e2d` is e2d's own role, and
 * the default common names belong to the nodes' certificates.
 */
const reservedNames = new Set(['', 'root', 'backup', 'e2d', ...Object.values(defaultCommonNames)]);

export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  const [user = '', prefix = ''] = invocation.args;
  if (reservedNames.has(user) || /\p{Cc}/u.test(user)) throw badUserError(user);
  if (prefix === '') {
    throw new E2dError('bad etcd prefix: ', { code: 'E2D_BAD_USER' });
  }
  if (prefixesOverlap(prefix, volatilePrefix)) {
    const { terminal } = invocation;
    terminal.err(
      `Warning: ${user} will have write access to e2d's own keys under ${volatilePrefix}.\n`,
    );
  }
  return inSession(invocation, (session) =>
    withUsersOf(invocation, session, async ({ admin, bounds }) => {
      await addUser(admin, { user, prefix }, bounds);
      return 0;
    }),
  );
}
