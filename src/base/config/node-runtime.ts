import type { ToleratedProblem } from './raw-values.ts';

/** The protobuf library under the etcd client generates its encoders while it runs. */
export function codeGenerationProblem(): ToleratedProblem | null {
  try {
    new Function('');
    return null;
  } catch {
    return {
      option: 'NODE_OPTIONS',
      problem:
        'e2d cannot query etcd, because Node.js runs with ' +
        '--disallow-code-generation-from-strings. Remove that option from NODE_OPTIONS, or from ' +
        'the arguments of node.',
      effect: 'Until then, this process cannot check, back up or repair the cluster.',
      stopsNewNode: true,
    };
  }
}
