import type { ServerResponse } from 'node:http';

/** An S3 error: a status, and a code that clients match on. */
export class S3ErrorResponse extends Error {
  readonly status: number;
  readonly code: string;

  constructor(status: number, code: string, message = code) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

const escapes: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' };

export type XmlValue = string | number | boolean | readonly XmlNode[];
export type XmlNode = readonly [name: string, value: XmlValue];

function render([name, value]: XmlNode): string {
  const inner =
    typeof value === 'object'
      ? value.map(render).join('')
      : String(value).replace(/[&<>]/g, (character) => escapes[character] ?? character);
  return `<${name}>${inner}</${name}>`;
}

export function sendXml(res: ServerResponse, status: number, node: XmlNode): void {
  const body = Buffer.from(`<?xml version="1.0" encoding="UTF-8"?>\n${render(node)}`);
  res.writeHead(status, { 'content-type': 'application/xml', 'content-length': body.length });
  res.end(body);
}

export function sendEmpty(
  res: ServerResponse,
  status: number,
  headers: Readonly<Record<string, string | number>> = {},
): void {
  res.writeHead(status, headers);
  res.end();
}

/** As in S3, the answer to HEAD has no body, so the client sees only the status. */
export function sendError(res: ServerResponse, error: S3ErrorResponse, method: string): void {
  if (method === 'HEAD' || error.status === 304) {
    sendEmpty(res, error.status);
    return;
  }
  sendXml(res, error.status, [
    'Error',
    [
      ['Code', error.code],
      ['Message', error.message],
      ['RequestId', '4442587FB7D0A2F9'],
    ],
  ]);
}
