import { randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';

/**
 * Admits only the first browser that opens the secret path, which e2d prints for the user. A cookie
 * then identifies that browser. The path works only once, because it can leak through browser
 * history and through the arguments of the program that opens the browser.
 */
export class SessionGate {
  /** The secret one-time path. */
  readonly loginPath = `/enter/${randomBytes(24).toString('base64url')}`;
  readonly #session = randomBytes(24).toString('base64url');
  /**
   * The cookie name. It includes the port, because browsers send cookies to all ports of a host.
   */
  readonly #cookie: string;
  readonly #refuse: (response: ServerResponse, message: string) => void;
  readonly #headers: Readonly<Record<string, string>>;
  #isUsed = false;

  constructor(
    port: number,
    refuse: (response: ServerResponse, message: string) => void,
    headers: Readonly<Record<string, string>>,
  ) {
    this.#cookie = `e2d-page-${port}`;
    this.#refuse = refuse;
    this.#headers = headers;
  }

  /** Checks whether the request is authorised. If it returns false, it has sent the response. */
  authorize(request: IncomingMessage, response: ServerResponse): boolean {
    const hasSession = isToken(this.#sessionCookie(request), this.#session);
    const path = request.url ?? '/';
    if (isToken(path, this.loginPath) && (hasSession || !this.#isUsed)) {
      this.#isUsed = true;
      const cookie = `${this.#cookie}=${this.#session}; HttpOnly; SameSite=Lax; Path=/`;
      response.writeHead(303, { ...this.#headers, Location: '/', 'Set-Cookie': cookie });
      response.end();
      return false;
    }
    if (hasSession) return true;
    this.#refuse(
      response,
      this.#isUsed
        ? 'This page is already open in another browser. Run "e2d inspect --web" again to get ' +
            'a new URL.'
        : 'Open the exact URL that e2d printed.',
    );
    return false;
  }

  #sessionCookie({ headers }: IncomingMessage): string {
    const pairs = (headers.cookie ?? '').split(';').map((pair) => pair.trim().split('='));
    return pairs.find(([name]) => name === this.#cookie)?.[1] ?? '';
  }
}

/** Compares two tokens in constant time. */
function isToken(given: string, token: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(token)];
  return a.length === b.length && timingSafeEqual(a, b);
}
