import { expect, test } from 'vitest';
import { addNodeFlags } from '../../../src/cli/advice/node-flags.ts';
import { commands } from '../../../src/cli/commands.ts';

const container = { E2D_CONTAINER: 'true' };
const pod = { ...container, POD_NAME: 'e2d-1', POD_NAMESPACE: 'db' };
const exec = 'kubectl -n db exec -it e2d-1 --';
const caller = { commands, flags: { given: [], problems: [], warnings: [] } };

test.each([
  ['What to do: e2d recover', `What to do: ${exec} e2d recover`],
  ['Run "e2d restore latest".', `Run "${exec} e2d restore latest".`],
  ['with "systemctl stop e2d"', `with "${exec} e2d-container stop"`],
])('in a pod, %j names kubectl and not systemd', (text, expected) => {
  expect(addNodeFlags(text, caller, pod)).toBe(expected);
  expect(addNodeFlags(expected, caller, pod)).toBe(expected);
  expect(addNodeFlags(text, caller, { ...pod, E2D_CONTAINER: undefined })).toBe(text);
});

test.each(['Run `e2d status` on n2.', 'run "e2d pki gencerts --hosts a"', 'Use "e2d run".'])(
  '%j is not a command for this pod',
  (text) => {
    expect(addNodeFlags(text, caller, pod)).toBe(text);
  },
);

test('a container that is not a named pod gets the commands without kubectl', () => {
  const text = 'Run "systemctl stop e2d", then "e2d reset".';
  expect(addNodeFlags(text, caller, container)).toBe('Run "e2d-container stop", then "e2d reset".');
});
