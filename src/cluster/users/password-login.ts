import type { NodeEffects } from '../../../machines/effects.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import type { ConnectionOptions } from '../../adapters/etcd/client/connection.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { registerPasswordUser } from '../../adapters/etcd/users/e2d-users.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { pollUntilAborted, startPolling } from '../../base/clock/polling.ts';
import type { EtcdLogin } from '../../base/config/node-config.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { newPasswordProblem, readPassword } from '../../base/files/password-file.ts';
import type { Log } from '../../base/log/create-log.ts';

const fileCheckIntervalMs = 5_000;
const retryIntervalMs = 5_000;
/** Clients can delete or overwrite the entry. */
const recheckIntervalMs = 60_000;

/** The daemon's part in password login: it registers its user, and reports a bad password. */
export class PasswordLogin {
  readonly #login: EtcdLogin;
  #usesPrevious = false;
  #fileProblem: string | null = null;

  constructor(login: EtcdLogin) {
    this.#login = login;
  }

  readonly onLogin: NonNullable<ConnectionOptions['onLogin']> = ({ isCurrentPassword }) => {
    this.#usesPrevious = !isCurrentPassword;
  };

  /** Logins are rare and can use a remembered password, so they would not reveal a bad file. */
  watchFile(clock: Pick<Clock, 'setTimeout' | 'clearTimeout'>, log: Pick<Log, 'warn'>) {
    const check = async () => {
      const problem = await fileProblemOf(this.#login);
      if (problem !== null && problem !== this.#fileProblem) log.warn(problem);
      this.#fileProblem = problem;
      return fileCheckIntervalMs;
    };
    return startPolling(check, { clock, firstAfterMs: 0 });
  }

  warnings(): readonly string[] {
    const ofFile = this.#fileProblem === null ? [] : [this.#fileProblem];
    if (!this.#usesPrevious) return ofFile;
    const { user, passwordFile } = this.#login;
    const command = `etcdctl --user ${shellQuote(user)} user passwd ${shellQuote(user)}`;
    return [
      ...ofFile,
      `etcd accepts only a previous password of the user ${JSON.stringify(user)}, as after a ` +
        `restore. Run "${command}", log in with the previous password, and set the one on the ` +
        `first line of ${passwordFile}`,
    ];
  }

  /** Tells "e2d etcd auth enable" that this member's e2d can log in. Runs until it is aborted. */
  keepRegistered(
    { own, clock }: { readonly own: EtcdEndpoint; readonly clock: Clock },
    { id, name: node }: NodeEffects['publishCertificates']['input']['member'],
    signal: AbortSignal,
  ): Promise<never> {
    const { user } = this.#login;
    // The probes report whether etcd answers and accepts the password.
    const register = () =>
      registerPasswordUser(own, id, { user, node }, { signal }).then(
        () => recheckIntervalMs,
        () => retryIntervalMs,
      );
    return pollUntilAborted(register, clock, signal);
  }
}

async function fileProblemOf({ passwordFile, isInitial }: EtcdLogin): Promise<string | null> {
  try {
    const problem = newPasswordProblem(await readPassword(passwordFile));
    if (!isInitial || problem === null) return null;
    return (
      `The password in ${passwordFile} is too long: ${problem}. This node can be a member of an ` +
      'existing cluster, but creates no new one.'
    );
  } catch (error) {
    return (
      `Cannot use the password file ${passwordFile}: ${textOf(error)}. Correct the file, or e2d ` +
      'may be unable to back up and repair the cluster. No restart is needed.'
    );
  }
}
