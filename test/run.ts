/**
 * `npm test`. Tests with real processes spend much of their time waiting, so the static checks and
 * the pure tests run alongside them at a lower priority. The last line of the output is
 * `N passed, N failed, N skipped`.
 */
import { spawn } from 'node:child_process';
import { setPriority } from 'node:os';

/** Ten is a tenth of the share of those that need their time now. */
const lowPriority = 10;

interface Lane {
  readonly name: string;
  readonly command: string;
  /** Shows its output at once; that of the other lane is shown when it has ended. */
  readonly isShown: boolean;
}

const lanes: readonly Lane[] = [
  { name: 'Tests with real etcd', command: "vitest run --project 'real*'", isShown: true },
  {
    name: 'Checks, and tests of pure code',
    command: `npm run --silent check && npm run --silent audit -- --if-answered && vitest run --project 'pure*'`,
    isShown: false,
  },
];

interface Result {
  readonly code: number;
  readonly output: string;
}

function run({ name, command, isShown }: Lane): Promise<Result> {
  return new Promise((resolve, failed) => {
    const child = spawn('sh', ['-c', `${command} 2>&1`], { stdio: ['ignore', 'pipe', 'inherit'] });
    if (!isShown && child.pid !== undefined) setPriority(child.pid, lowPriority);
    let output = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      if (isShown) process.stdout.write(text);
    });
    child.on('error', failed);
    child.on('close', (exit) => {
      const code = exit ?? 1;
      process.stdout.write(isShown ? '' : `\n${output}`);
      process.stdout.write(`\n${name}: ${code === 0 ? 'passed' : `failed (${code})`}.\n`);
      resolve({ code, output });
    });
  });
}

const results = await Promise.all(lanes.map(run));
const counts = results.map(({ code, output }) => {
  const found = /^(\d+) passed, (\d+) failed, (\d+) skipped$/m.exec(output);
  const [passed = 0, failed = 0, skipped = 0] = (found ?? []).slice(1).map(Number);
  // A lane that ends before it has counted has failed, whatever its exit code.
  const hasFailed = code !== 0 || found === null;
  return { passed, failed: Math.max(failed, Number(hasFailed)), skipped };
});
// Again at the end: the output of the first lane is thousands of lines up.
const failed = results.flatMap(({ output }) => output.match(/^failed: .+$/gm) ?? []);
process.stdout.write(failed.map((line) => `\n${line}`).join(''));
const total = (kind: 'passed' | 'failed' | 'skipped') =>
  counts.reduce((sum, count) => sum + count[kind], 0);
process.stdout.write(
  `\n${total('passed')} passed, ${total('failed')} failed, ${total('skipped')} skipped\n`,
);
process.exitCode = total('failed') === 0 ? 0 : 1;
