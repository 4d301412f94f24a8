import { createHmac, randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const keyFile = 'token.key';

/** Every etcd with authentication enabled has this user. */
const username = 'root';

/**
 * Authenticates e2d as `root` to a scratch etcd, without any user's credentials. That etcd is
 * configured to sign tokens with a key that e2d generated, so e2d can sign its own.
 */
export class ScratchUser {
  readonly #key = randomBytes(32).toString('hex');
  #token = this.#sign(1);

  /** etcd resolves the key file relative to its working directory. */
  readonly etcdFlag = `--auth-token=jwt,priv-key=${keyFile},sign-method=HS256`;

  /** `directory` must be accessible only to the current user. */
  async writeKey(directory: string): Promise<void> {
    await writeFile(join(directory, keyFile), this.#key, { mode: 0o600, flag: 'wx' });
  }

  get token(): string {
    return this.#token;
  }

  /** Signs a token for this auth revision. etcd rejects reads with a token for any other. */
  setAuthRevision(authRevision: number): void {
    this.#token = this.#sign(authRevision);
  }

  /** etcd 3.4 does not report its auth revision, but it accepts a higher one for writes. */
  tokenForWrites(): string {
    return this.#sign(2 ** 52);
  }

  #sign(revision: number): string {
    const signed = [
      { alg: 'HS256', typ: 'JWT' },
      { username, revision },
    ]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.');
    return `${signed}.${createHmac('sha256', this.#key).update(signed).digest('base64url')}`;
  }
}
