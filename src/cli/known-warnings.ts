type Emit = typeof process.emitWarning;

/**
 * Wraps `emit` so that it drops two notices that do not concern operators. A deprecation warning
 * is never dropped, because the next Node.js may turn it into an error: fix its cause instead.
 * - Node.js calls the loader of the bundle experimental. It is the default loader of Node.js.
 * - Google's library finds no metadata server. e2d reports that as an error with a remedy.
 */
export function withoutKnownWarnings(emit: Emit): Emit {
  return (...args: unknown[]) => {
    const [text, type] = args;
    const isKnown =
      type === 'MetadataLookupWarning' ||
      (type === 'ExperimentalWarning' && `${text}`.includes('USE_MAIN_CONTEXT_DEFAULT_LOADER'));
    if (!isKnown) Reflect.apply(emit, process, args);
  };
}
