import { resolve } from 'node:path';
import { option } from '../../../machines/advice/wording.ts';
import { textOf } from '../errors/e2d-error.ts';
import { say } from '../errors/say.ts';
import { newPasswordProblem, passwordsIn } from '../files/password-file.ts';
import { decodeText, UnreadableText } from '../files/text.ts';
import type { HostEnvironment } from './host-environment.ts';
import type { NodeConfig } from './node-config.ts';
import type { OptionValues } from './options.ts';
import type { MutableFindings } from './raw-values.ts';
import { reportUnreadable } from './tls-files.ts';
import { type Origins, optionLabel } from './values.ts';

interface LoginContext {
  readonly environment: HostEnvironment;
  readonly findings: MutableFindings;
  /** Given when a node starts. It then watches the file, and warns for as long as that is wrong. */
  readonly start?: { readonly hasData: boolean };
}

/** Checks `--etcd-user` and its password file. The password itself is not kept (S20). */
export function decideLogin(
  { 'etcd-user': user, 'etcd-password-file': file, 'initial-auth': isInitial }: OptionValues,
  origins: Origins,
  context: LoginContext,
): Pick<NodeConfig, 'login'> {
  const { environment, findings, start } = context;
  const [userLabel, fileLabel] = [
    optionLabel('etcd-user', origins),
    optionLabel('etcd-password-file', origins),
  ];
  if (user === undefined || file === undefined) {
    if (user !== undefined)
      findings.problems.push(say`${userLabel} is set without ${option('etcd-password-file')}.`);
    if (file !== undefined)
      findings.problems.push(say`${fileLabel} is set without ${option('etcd-user')}.`);
    if (isInitial && user === undefined) {
      findings.problems.push(
        say`${optionLabel('initial-auth', origins)} is set without ${option('etcd-user')}.`,
      );
    }
    return {};
  }
  const passwordFile = resolve(environment.cwd, file);
  const login = { user, passwordFile, ...(isInitial && { isInitial }) };
  // etcd serves its clients without e2d's password. A founding member checks it at each launch.
  if (start?.hasData) return { login };
  try {
    const [password] = passwordsIn(decodeText(environment.readFile(passwordFile)));
    const problem = isInitial && start === undefined ? newPasswordProblem(password) : null;
    if (problem !== null) {
      findings.tolerated.push({
        option: 'etcd-password-file',
        problem: say`${fileLabel} "${passwordFile}" is too long for ${option('initial-auth')}: ${problem}.`,
        effect: 'This node can be a member of an existing cluster, but creates no new one.',
      });
    }
  } catch (error) {
    if (error instanceof UnreadableText) {
      findings.missing.push(`${fileLabel} "${passwordFile}" cannot be used: ${textOf(error)}.`);
    } else reportUnreadable(fileLabel, passwordFile, context);
  }
  return { login };
}
