import { spawnSync } from 'node:child_process';
import { productionPackages } from '../../src/packaging/lock-file.ts';
import { projectDirectory } from '../architecture/project-files.ts';
import { auditVerdict } from './audit-verdict.ts';

/**
 * `npm run audit` exits with 1 if a production package has a high or critical vulnerability. It
 * also does so if the registry does not answer, unless `--if-answered` is given. npm regards the
 * inlined packages as dev dependencies, so this audits all packages and filters the report.
 */
const command = ['audit', '--include=dev', '--include=optional', '--json', '--fetch-retries=0'];
const { stdout } = spawnSync('npm', command, {
  cwd: projectDirectory,
  encoding: 'utf8',
  timeout: 60_000,
});
const verdict = auditVerdict(
  stdout ?? '',
  productionPackages().map(({ path }) => path),
);
if (verdict.kind === 'clean') {
  process.stdout.write('Audit: no production package has a high or critical vulnerability.\n');
} else if (verdict.kind === 'vulnerable') {
  process.stdout.write(`Audit: known vulnerabilities.\n${verdict.sentences.join('\n')}\n`);
  process.exitCode = 1;
} else {
  process.stdout.write(`Audit SKIPPED: the registry did not answer (${verdict.reason}).\n`);
  process.exitCode = process.argv.includes('--if-answered') ? 0 : 1;
}
