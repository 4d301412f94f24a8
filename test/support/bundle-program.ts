import { join } from 'node:path';
import { build } from 'rolldown';

/** These need their own files, or are large and rarely loaded. */
const external =
  /^(@(aws-sdk|azure|google-cloud|grpc|smithy)\/|(etcd3|google-auth-library|pino|pino-pretty)(\/|$))/;

/**
 * Bundles a TypeScript program into a directory, and returns the command that runs it. With tsx,
 * every start would take seconds.
 */
export async function bundleProgram(main: string, dir: string): Promise<[string, string]> {
  await build({
    input: { main },
    platform: 'node',
    tsconfig: false,
    logLevel: 'silent',
    external,
    output: { dir, keepNames: true, entryFileNames: '[name].mjs', chunkFileNames: '[hash].mjs' },
  });
  return [process.execPath, join(dir, 'main.mjs')];
}
