import { basename } from 'node:path';
import { withoutKnownWarnings } from './known-warnings.ts';
import { processTerminal } from './output/terminal.ts';
import { runCli } from './run-cli.ts';

process.emitWarning = withoutKnownWarnings(process.emitWarning);
// zod would generate code for each schema, which costs more than most of them ever spend parsing.
// This is its way to be configured before it loads, and short commands never load it.
Object.assign(globalThis, { __zod_globalConfig: { jitless: true } });

const [, program = '', ...given] = process.argv;
// A symlink with this name replaces etcd-manager-ctl.
const args = basename(program) === 'etcd-manager-ctl' ? ['ctl', ...given] : given;

const terminal = processTerminal();
// The image has a symlink with this name for the Helm chart's Job.
const isUpgradeCheck = basename(program) === 'e2d-upgrade-check';
const finished = isUpgradeCheck
  ? import('./upgrade-check/run.ts').then((check) => check.runUpgradeCheck(given[0], terminal))
  : runCli(args, terminal);

// An early process.exit could cut off output, so a command exits when its work is done.
void finished.then((code) => {
  process.exitCode = code;
  // gRPC cannot cancel a TCP connect to an unreachable machine, and Helm waits for this process.
  if (isUpgradeCheck)
    process.stdout.write('', () => process.stderr.write('', () => process.exit()));
});
