import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Files that take several minutes. If one started last, the run would wait for it alone. */
const slowest = [
  'docs/printed-lines',
  'lifecycle/version-walks',
  'recovery/remedies',
  'recovery/refusals',
  'linearizability/cluster-operations',
  'tls/whole-life',
  'adoption/bare-etcd',
  'recovery/killed-coordinator',
];

export default class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => {
      const index = slowest.findIndex((name) => moduleId.endsWith(`/${name}.test.ts`));
      return index === -1 ? slowest.length : index;
    };
    return (await super.sort(files)).sort((a, b) => rank(a) - rank(b));
  }
}
