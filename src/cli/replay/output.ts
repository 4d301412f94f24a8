const chunkCharacters = 64 * 1024;

/** Buffers lines and writes them in batches. */
export function chunked(out: (text: string) => void): {
  readonly add: (line: string) => void;
  readonly end: () => void;
} {
  let buffer = '';
  const end = () => {
    if (buffer !== '') out(buffer);
    buffer = '';
  };
  return {
    add: (line) => {
      buffer += `${line}\n`;
      if (buffer.length >= chunkCharacters) end();
    },
    end,
  };
}
