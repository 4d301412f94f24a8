import { truncateText } from './sanitize.ts';

const maxQuotedLength = 200;
/** A password may contain `/`, `?` or `#`, so after a colon the user part runs to the last `@`. */
const userPart = /(^(?=[^/:]*:(?!\/\/))|\/\/)([^/?#:]*:.*|[^/?#]*)@(.*)/s;

/** Redacts the user, password, query and fragment of a URL, also if the URL is malformed. */
export function withoutUser(url: string): string {
  // Without an `@` ahead, the search for a user part would take quadratic time.
  const end = url.lastIndexOf('@') + 1;
  const [match, start = '', user = '', rest = ''] = userPart.exec(url.slice(0, end)) ?? [];
  const before = url.slice(0, end - (match?.length ?? 0));
  // That `@` may also be part of the query.
  const after = /[?#]/.test(user) ? '' : `@${rest}${url.slice(end)}`;
  const shown = match === undefined ? url : `${before}${start}***${after}`;
  return shown.replace(/(:\/\/[^?#]*)(?:([?#]).*)?/s, (all, path: string, delimiter?: string) =>
    delimiter === undefined ? all : `${path}${delimiter}***`,
  );
}

/** Tells whether a text is a PEM private key, or a key in base64 or hexadecimal. */
export function looksLikeKey(text: string): boolean {
  return /PRIVATE KEY-----|^([a-z\d+/]{22}==|[a-z\d+/]{43}=|[a-f\d]{64})$/i.test(text.trim());
}

/**
 * Prepares rejected input for a message (S20). An option that is not secret can still be given a
 * secret by mistake, such as a key instead of its path, or a connection string instead of a name.
 */
export function withoutSecrets(text: string): string {
  if (looksLikeKey(text)) return '***';
  return withoutUser(text).replace(
    /(exec:|(?:key|secret|token|password|signature)[= ]).+/gi,
    '$1***',
  );
}

/** Quotes a rejected value, without secrets and within a length limit. */
export function quoteRejected(text: string): string {
  return JSON.stringify(truncateText(withoutSecrets(text), maxQuotedLength));
}
