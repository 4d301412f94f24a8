import { runCli } from '../../src/cli/run-cli.ts';

export interface CommandResult {
  readonly exit: number;
  readonly out: string;
  readonly err: string;
}

/** Runs a command in this process, without a terminal. */
export async function callE2d(...args: readonly string[]): Promise<CommandResult> {
  const output = { out: '', err: '' };
  const exit = await runCli(args, {
    out: (text) => {
      output.out += text;
    },
    err: (text) => {
      output.err += text;
    },
    errIsTerminal: false,
  });
  return { exit, ...output };
}

/** Returns the JSON output of a command. Throws its error output if it fails. */
export async function callE2dJson(...args: readonly string[]): Promise<Record<string, unknown>> {
  const { exit, out, err } = await callE2d(...args, '--json');
  if (exit !== 0) throw new Error(`e2d ${args.join(' ')} ended with ${exit}: ${err}${out}`);
  return JSON.parse(out) as Record<string, unknown>;
}
