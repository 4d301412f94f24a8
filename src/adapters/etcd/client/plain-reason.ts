/** Rewords what gRPC and OpenSSL say about a failed call. Any other text stays as it is. */
export function plainReason(text: string): string {
  const [, seconds] = /^Deadline exceeded after ([\d.]+)s/.exec(text) ?? [];
  if (seconds !== undefined) {
    const missing = /waiting for (LB pick|name resolution)/i.test(text) ? 'connection' : 'answer';
    // Rounded, so that a repeated failure has the same text, and is logged once.
    return `no ${missing} within ${Math.round(Number(seconds)) || Number(seconds)}s`;
  }
  return (
    /:SSL routines:\w*:([^:]+):/.exec(text)?.[1] ??
    text
      .replace(/^(Call cancelled|Deadline exceeded)$/, 'the request timed out')
      .replace(/^Name resolution failed for target (dns:)?/, 'cannot resolve ')
      .replace(/^Received RST_STREAM with code \d+[^:]*/, 'the request was interrupted')
  );
}
