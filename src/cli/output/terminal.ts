import { sanitizeOutput } from '../../errors/sanitize.ts';

/** A command's output streams: results go to `out`, everything else to `err`. */
export interface Terminal {
  readonly out: (text: string) => void;
  readonly err: (text: string) => void;
  readonly errIsTerminal: boolean;
  /** Set if the process runs only this command and exits with it. */
  readonly ownsProcess?: true;
}

/**
 * Returns this process's streams. On Linux, Node.js writes to files, pipes and terminals
 * synchronously, so no output is pending at a normal exit. A closed pipe (`e2d ... | head`) or
 * terminal is not an error. Text for a terminal is sanitised so that it cannot control the
 * terminal. Files and pipes get it unchanged.
 */
export function processTerminal({ stdout, stderr }: Streams = process): Terminal {
  for (const stream of [stdout, stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (!isReaderGone(error)) throw error;
    });
  }
  return {
    out: writerTo(stdout),
    err: writerTo(stderr),
    errIsTerminal: stderr.isTTY === true,
    ownsProcess: true,
  };
}

type Stream = NodeJS.WritableStream & { readonly isTTY?: boolean };

interface Streams {
  readonly stdout: Stream;
  readonly stderr: Stream;
}

function writerTo(stream: Stream): (text: string) => void {
  return (text) => void stream.write(stream.isTTY === true ? sanitizeOutput(text) : text);
}

/** A closed pipe reports EPIPE, and a closed terminal reports EIO. */
function isReaderGone({ code }: NodeJS.ErrnoException): boolean {
  return code === 'EPIPE' || code === 'EIO';
}
