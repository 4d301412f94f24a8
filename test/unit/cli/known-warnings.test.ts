import { expect, test, vi } from 'vitest';
import { withoutKnownWarnings } from '../../../src/cli/known-warnings.ts';

test('drops the notices that do not concern operators', () => {
  const print = vi.fn();
  const emit = withoutKnownWarnings(print);
  emit('received unexpected error', 'MetadataLookupWarning');
  emit('vm.USE_MAIN_CONTEXT_DEFAULT_LOADER is an experimental feature', 'ExperimentalWarning');
  expect(print).not.toHaveBeenCalled();
});

test.for([
  ['Setting the TLS ServerName to an IP address', 'DeprecationWarning', 'DEP0123'],
  ['vm.USE_MAIN_CONTEXT_DEFAULT_LOADER is deprecated', 'DeprecationWarning', 'DEP9999'],
  ['Something else', undefined, undefined],
] as const)('prints every deprecation and every other warning: %s', ([text, type, code]) => {
  const print = vi.fn();
  withoutKnownWarnings(print)(text, type, code);
  expect(print).toHaveBeenCalledExactlyOnceWith(text, type, code);
});
