import { STATUS_CODES } from 'node:http';

interface ResponseOptions {
  readonly type?: string;
  /** The length of a body that is sent separately from `text`. */
  readonly sizeBytes?: number;
  readonly isHead?: boolean;
}

/** Formats an HTTP response. */
export function httpResponse(
  status: number,
  text: string,
  {
    isHead = false,
    type = 'text/plain; charset=utf-8',
    sizeBytes = Buffer.byteLength(text),
  }: ResponseOptions = {},
): string {
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    `Content-Type: ${type}`,
    `Content-Length: ${sizeBytes}`,
    'Connection: close',
  ];
  return `${head.join('\r\n')}\r\n\r\n${isHead ? '' : text}`;
}
