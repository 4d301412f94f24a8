import { duration, toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import { includeExpiredFlag } from '../snapshot/selector-flags.ts';

/** The flags that need an ID or a period. */
export const revertFlags = {
  diff: option(toggle, { help: 'show how each value will change' }),
  'show-secrets': option(toggle, { help: 'show the data of Secrets in --diff and in patches' }),
  patches: option(toggle, {
    help: 'run the undo, and print only its kubectl patches on standard output',
  }),
  overwrite: option(toggle, {
    help: 'also undo keys that were changed again since, and discard those changes',
  }),
  'delete-created': option(toggle, {
    help: 'delete the keys that the action created, unless they have changed or belong to Kubernetes',
  }),
  ...includeExpiredFlag,
  force: option(toggle, {
    help: 'restore Kubernetes objects despite a failed check, such as an unknown encryption key',
  }),
  wait: option(duration(1), {
    help: 'time to wait for recent changes to reach the backup store',
    default: '30s',
  }),
  'dry-run': option(toggle, { help: 'show the preview, and change nothing' }),
  yes: option(toggle, { help: 'skip the confirmation' }),
};
